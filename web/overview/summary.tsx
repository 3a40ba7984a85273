import { Archive, HeartPulse, ShieldCheck, Timer } from 'lucide';
import { DAY_MS } from '../../src/lib/durations.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { useUi } from '../context.ts';
import { describeAppState } from '../facts.ts';
import { appTitleOf, formatNumber, formatRelativeTime } from '../format.ts';
import { rich, t } from '../i18n.ts';
import { RemedyButton } from '../problems/list.tsx';
import { addReplicaAction } from '../problems/remedies.ts';
import { Alert } from '../ui/alert.tsx';
import { Stat } from '../ui/layout.tsx';
import { formatLag, replicaLagOf, survivesNodeFailure } from './protection.ts';

const WEEK_MS = 7 * DAY_MS;

/** The number of apps without a replica that get a warning. The table marks all of them. */
const MAX_WARNINGS = 2;

const formatShare = (part: readonly unknown[], all: readonly unknown[]) =>
  t('{} of {}', formatNumber(part.length), formatNumber(all.length));

/** The key figures of the cluster. */
export function Summary() {
  const { apps, facts } = useUi().cluster;
  const active = apps.filter(({ state }) => state !== 'stopped');
  const healthy = active.filter((app) => describeAppState(app, facts).tone !== 'bad');
  const surviving = active.filter(({ name }) => survivesNodeFailure(facts.risks.get(name)));
  const manual = active.filter(({ name }) => facts.risks.get(name)?.failover === 'manual');
  const [slowest] = apps
    .map((app) => ({ app, lag: replicaLagOf(app, facts.risks.get(app.name)) }))
    .sort((a, b) => b.lag - a.lag);
  return (
    <div class="grid four">
      <Stat
        title={t('Apps healthy')}
        icon={HeartPulse}
        value={formatShare(healthy, active)}
        tone={healthy.length < active.length ? 'bad' : undefined}
        detail={
          active.length < apps.length
            ? t('Stopped apps: {}', apps.length - active.length)
            : t('No app is stopped')
        }
      />
      <Stat
        title={t('Survive a node failure')}
        icon={ShieldCheck}
        value={facts.risks.size === 0 ? '–' : formatShare(surviving, active)}
        tone={surviving.length < active.length ? 'warn' : undefined}
        detail={
          manual.length > 0
            ? t('{} more with a manual failover', formatNumber(manual.length))
            : t('By automatic failover')
        }
      />
      <Stat
        title={t('Largest replica lag')}
        icon={Timer}
        value={formatLag(slowest?.lag ?? -1)}
        detail={slowest && slowest.lag >= 0 && appTitleOf(slowest.app)}
      />
      <BackupStat />
    </div>
  );
}

function BackupStat() {
  const { cluster, isTenant } = useUi();
  const { backedUpAt, proofs } = cluster.status;
  const isRecent = (at = 0) => Date.now() - at < WEEK_MS;
  const withData = cluster.apps.filter(({ volumes, trial }) => volumes.length > 0 && !trial);
  const backedUp = withData.filter(({ name }) => isRecent(backedUpAt[name]));
  const verified = proofs.filter(({ when, error }) => isRecent(when) && !error);
  return (
    <Stat
      title={t('Backed up this week')}
      icon={Archive}
      value={formatShare(backedUp, withData)}
      tone={backedUp.length < withData.length ? 'warn' : undefined}
      detail={!isTenant && t('{} verified by a test restore', formatNumber(verified.length))}
    />
  );
}

/** Warns about apps whose data is on one node only, unless the cluster already reports that. */
export function MissingReplicas() {
  const { cluster, canAct } = useUi();
  const { details, backedUpAt } = cluster.status;
  const reported = new Set(details.filter(({ severity }) => severity === 'error').map(({ app }) => app));
  const unprotected = cluster.apps.filter(
    (app) => !app.slave && app.volumes.length > 0 && !app.trial && !app.even && !reported.has(app.name),
  );
  return unprotected.slice(0, MAX_WARNINGS).map((app) => {
    const action = addReplicaAction(app, cluster.nodes);
    const backup = backedUpAt[app.name] ?? 0;
    return (
      action && (
        <Alert
          key={app.name}
          tone="warn"
          title={rich('{} has no replica.', <a href={appLinkOf(app.name)}>{appTitleOf(app)}</a>)}
          actions={canAct && <RemedyButton action={action} />}
        >
          <p class="muted">
            {backup > 0
              ? t(
                  'If {} is lost, so are the changes since the last backup ({}).',
                  app.master,
                  formatRelativeTime(backup),
                )
              : t('If {} is lost, so is the data, because the app has no backup either.', app.master)}
          </p>
        </Alert>
      )
    );
  });
}
