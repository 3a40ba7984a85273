import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import { entrancesOfRoutes } from '../../src/lib/entrance-support.ts';
import { callApi } from '../api.ts';
import type { AppTabProps } from '../app/tab-props.ts';
import { AdoptNotice } from '../app-settings/adopt.tsx';
import { useFetched } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Loading } from '../ui/states.tsx';
import { DomainsSection } from './domains.tsx';
import { PortsSection } from './ports.tsx';
import { ProtectionCard } from './protection.tsx';

/** Shows the app's entrances as the peer lists them, and the rules that restrict them. */
export function DomainsTab({ app }: AppTabProps) {
  const { data, error } = useFetched(async (signal) => {
    const settings = await callApi<SettingsReply>('Settings', { app: app.name, withRoutes: true }, signal);
    return { settings, entrances: entrancesOfRoutes(settings.routes) };
  }, app.name);
  if (!data) return error ? <ErrorAlert error={error} isNested /> : <Loading />;
  const { settings, entrances } = data;
  return (
    <>
      <ErrorAlert error={error} isNested />
      {!settings.hasSettings && <AdoptNotice app={app} />}
      <DomainsSection app={app} settings={settings} />
      <PortsSection app={app} entrances={entrances} settings={settings} />
      <ProtectionCard app={app} />
    </>
  );
}
