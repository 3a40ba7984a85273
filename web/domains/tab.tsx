import type { AppTabProps } from '../app/tab-props.ts';
import { AdoptNotice } from '../app-settings/adopt.tsx';
import { useAppSettings } from '../app-settings/settings.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Loading } from '../ui/states.tsx';
import { DomainsSection } from './domains.tsx';
import { PortsCard } from './ports.tsx';
import { ProtectionCard } from './protection.tsx';

export function DomainsTab({ app }: AppTabProps) {
  const { data: settings, error } = useAppSettings(app, true);
  if (!settings && !error) return <Loading />;
  return (
    <>
      <ErrorAlert error={error} isNested />
      {settings?.hasSettings === false && <AdoptNotice app={app} />}
      <DomainsSection app={app} settings={settings} />
      <div class="grid two">
        <ProtectionCard app={app} />
        {settings && <PortsCard app={app} settings={settings} />}
      </div>
    </>
  );
}
