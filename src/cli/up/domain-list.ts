import { Command } from 'commander';
import type { SettingsReply__Output as SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import { entrancesOfRoutes } from '../../lib/entrance-support.ts';
import { ENTRANCE_TEXTS } from '../../lib/entrance-text.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { entranceRow } from '../entrance-text.ts';
import { appOrDefault, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { listApps, resolveAppName } from '../names/resolve.ts';
import { formatTable, print, printJson } from '../output.ts';
import { withPeer } from '../session.ts';

const help = `
Lists every way to reach the app's containers: sites, paths, published ports,
HAPROXY frontends, the host network, links and shared networks.

Example:
  covey domain list shop`;

export function domainListCommand(): Command {
  return new Command('list')
    .description("list an app's domains, ports and other entrances, and who is admitted")
    .argument('[app]', OPTIONAL_APP_HELP)
    .addHelpText('after', help)
    .action(async (typed: string | undefined, _: object, command: Command) => {
      const name = await appOrDefault(typed, command);
      await withPeer(command, async (session) => {
        const { connection, signal } = session;
        const app = await resolveAppName(name, session);
        const settings = await connection.call(
          clusterMethods.Settings,
          { app, withRoutes: true },
          { signal },
        );
        if (!session.json) return print(domainListText(settings));
        const listed = (await listApps(session)).find((each) => each.name === settings.app);
        // The reply has no URLs for an app without settings.
        const urls = settings.hasSettings ? settings.urls : (listed?.urls ?? []);
        const { routes, ...stored } = settings;
        printJson({
          ...stored,
          urls,
          protections: listed?.protections ?? [],
          entrances: entrancesOfRoutes(routes),
          isPartial: routes?.isPartial ?? false,
        });
      });
    });
}

export function domainListText({ app, routes }: Pick<SettingsReply, 'app' | 'routes'>): string {
  const rows = entrancesOfRoutes(routes).map(entranceRow);
  const empty = `${app} has no ${routes?.isPartial ? 'domains' : 'entrances'}. Add a domain with \`covey domain add ${app} HOST\`.`;
  const table = formatTable(['ENTRANCE', 'KIND', 'UPSTREAM', 'ACCESS'], rows, empty);
  return routes?.isPartial ? `${table}\n\n${ENTRANCE_TEXTS.partial}` : table;
}
