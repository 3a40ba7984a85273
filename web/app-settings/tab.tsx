import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { codeSourceOf } from '../app/source.ts';
import type { AppTabProps } from '../app/tab-props.ts';
import { TemplateCard } from '../catalog/template-card.tsx';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { Card } from '../ui/layout.tsx';
import { AdoptNotice } from './adopt.tsx';
import { AllSettingsCard } from './all-settings.tsx';
import { ComposeCard } from './compose-files.tsx';
import { DangerZone } from './danger-zone.tsx';
import { FollowCard } from './follow.tsx';
import { ImagesCard } from './images.tsx';
import { PlacementCard } from './placement.tsx';
import { PreviewsCard } from './previews.tsx';
import { useAppSettings } from './settings.ts';
import { SourceCard } from './source.tsx';

export function AppSettingsTab({ app, details }: AppTabProps) {
  const { canAct } = useUi();
  const { data: settings, error } = useAppSettings(app);
  const source = codeSourceOf(app);
  return (
    <>
      <ErrorAlert error={error} isNested />
      {settings?.hasSettings === false && <AdoptNotice app={app} />}
      <div class="grid two">
        <div class="stack">
          {settings?.source?.template && !app.trial && <TemplateCard app={app} settings={settings} />}
          <SourceCard app={app} settings={settings} />
          {source && <FollowCard app={app} />}
          <ImagesCard app={app} outdated={details.outdated} hasSettings={settings?.hasSettings !== false} />
        </div>
        <div class="stack">
          <PlacementCard app={app} />
          <MaintenanceCard app={app} />
          {source && !app.trial && <PreviewsCard app={app} />}
        </div>
      </div>
      <AllSettingsCard app={app} />
      {canAct && (settings || error) && <ComposeCard app={app} settings={settings} />}
      {canAct && <DangerZone app={app} defaultDomain={settings?.defaultDomain ?? ''} />}
    </>
  );
}

function MaintenanceCard({ app }: { app: App }) {
  const { canAct, openAction } = useUi();
  return (
    <Card
      title={t('Maintenance page')}
      actions={
        canAct && (
          <Button isSmall onClick={() => openAction({ kind: 'maintenance', app })}>
            {app.maintenance ? t('End maintenance') : t('Start maintenance')}
          </Button>
        )
      }
    >
      <p class="muted">
        {app.maintenance
          ? t('Clients see the maintenance page. The app keeps running.')
          : t('The maintenance page is off.')}
      </p>
    </Card>
  );
}
