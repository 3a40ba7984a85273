import {
  Archive,
  ArrowRightLeft,
  Camera,
  Construction,
  ExternalLink,
  FlaskConical,
  LifeBuoy,
  Play,
  Rocket,
  RotateCw,
  Square,
  Trash2,
} from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { useUi } from '../context.ts';
import { isMasterLost } from '../facts.ts';
import { appTitleOf, displayUrlOf, formatRelativeTime, safeSiteUrl } from '../format.ts';
import { t } from '../i18n.ts';
import type { SimpleAppAction } from '../operations/actions.ts';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { Icon } from '../ui/icon.tsx';
import { PageHeader } from '../ui/layout.tsx';
import { Menu } from '../ui/menu.tsx';
import { AppStatusBadge } from './status-badge.tsx';

/** Shows an app's name, status and site, with the buttons for its common actions. */
export function AppHeader({ app }: { app: App }) {
  const { canAct } = useUi();
  const [url] = app.urls;
  return (
    <PageHeader
      title={appTitleOf(app)}
      parent={{ title: t('Apps'), href: '#/apps' }}
      badge={
        <>
          <AppStatusBadge app={app} />
          {app.owner && <Badge>{t('owned by {}', app.owner)}</Badge>}
          {app.trial && <Badge>{t('preview of {}', app.trial.of)}</Badge>}
          {app.trial && app.trial.until > 0 && (
            <Badge>{t('expires {}', formatRelativeTime(app.trial.until))}</Badge>
          )}
        </>
      }
      description={
        url && (
          <a class="site-link" href={safeSiteUrl(url)} target="_blank" rel="noreferrer">
            {displayUrlOf(url)} <Icon icon={ExternalLink} />
          </a>
        )
      }
      actions={canAct && <AppActions app={app} />}
    />
  );
}

function AppActions({ app }: { app: App }) {
  const { cluster, openAction } = useUi();
  const open = (kind: SimpleAppAction | 'move') => () => openAction({ kind, app });
  const hasData = app.volumes.length > 0;
  const menu = (
    <Menu
      label={t('More actions')}
      items={[
        hasData && { title: t('Take a snapshot'), icon: Camera, onSelect: open('snapshot') },
        hasData && { title: t('Back up now'), icon: Archive, onSelect: open('back-up') },
        {
          title: app.maintenance ? t('End maintenance') : t('Maintenance'),
          icon: Construction,
          onSelect: open('maintenance'),
        },
        app.urls.length > 0 && { title: t('Drill'), icon: FlaskConical, onSelect: open('drill') },
        { title: t('Destroy'), icon: Trash2, isDanger: true, onSelect: open('destroy') },
      ]}
    />
  );
  if (isMasterLost(app, cluster.nodes))
    return (
      <>
        {menu}
        <Button
          variant="primary"
          icon={LifeBuoy}
          onClick={() => openAction({ kind: 'move', app, isLost: true })}
        >
          {t('Fail over')}
        </Button>
      </>
    );
  return (
    <div class="row app-actions">
      {app.stopped && !app.importing && (
        <Button icon={Play} onClick={open('start')}>
          {t('Start')}
        </Button>
      )}
      {app.state !== 'stopped' && (
        <>
          <Button icon={RotateCw} onClick={open('restart')}>
            {t('Restart')}
          </Button>
          <Button icon={Square} onClick={open('stop')}>
            {t('Stop')}
          </Button>
        </>
      )}
      <Button icon={ArrowRightLeft} onClick={open('move')}>
        {t('Move')}
      </Button>
      {menu}
      <Button variant="primary" icon={Rocket} onClick={open('again')}>
        {t('Deploy')}
      </Button>
    </div>
  );
}
