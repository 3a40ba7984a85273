import { Command } from 'commander';
import type { AppLink__Output as AppLink } from '../../generated/covey/v1/AppLink.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { addConfigureFlags, runConfiguration } from '../configure.ts';
import { resolveAppName } from '../names/resolve.ts';
import { APP_HELP } from '../options.ts';
import { print, sanitizeLine } from '../output.ts';

const linkHelp = `
The app's containers then reach the port at SERVICE.TARGET.internal, on
whichever nodes the two apps run. No other container can. Neither app is
restarted.

Examples:
  covey app link miniflux db 5432
  covey app link shop backend redis:6379`;

const unlinkHelp = `
Closes the open connections of the link.

Examples:
  covey app unlink miniflux db
  covey app unlink shop backend redis:6379`;

const PORT_HELP = 'the port in the container, as PORT or SERVICE:PORT';

interface ServicePort {
  service: string;
  port: number;
}

function parseServicePort(text: string): ServicePort {
  const [, service = '', digits] = /^(?:([\w.-]+):)?([1-9]\d{0,4})$/.exec(text) ?? [];
  const port = Number(digits);
  if (port <= 65_535) return { service, port };
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid port.`, {
    hint: 'Use PORT or SERVICE:PORT, with a port from 1 to 65535.',
  });
}

export function linkCommand(): Command {
  return addConfigureFlags(new Command('link'))
    .description('let an app reach a port of another app, on any node')
    .argument('<app>', APP_HELP)
    .argument('<target>', 'app that has the port: its full or short name')
    .argument('<port>', PORT_HELP)
    .addHelpText('after', linkHelp)
    .action((name: string, typed: string, text: string, _: object, command: Command) =>
      runConfiguration(
        command,
        name,
        clusterMethods.Link,
        async (session) => ({ ...parseServicePort(text), target: await resolveAppName(typed, session) }),
        async ({ connection, signal }, app, to) => {
          const reply = await connection.call(clusterMethods.App, { app }, { signal });
          const isRequested = (link: AppLink) =>
            !link.isTargetGone &&
            link.target === to.target &&
            link.port === to.port &&
            ['', link.service].includes(to.service ?? '');
          for (const { host, port } of reply.app?.links.filter(isRequested) ?? [])
            print(sanitizeLine(`${name} reaches ${typed} at ${host}:${port}.`));
        },
      ),
    );
}

export function unlinkCommand(): Command {
  return addConfigureFlags(new Command('unlink'))
    .description("remove an app's links to another app")
    .argument('<app>', APP_HELP)
    .argument('<target>', 'app that has the port: its full or short name')
    .argument('[port]', `${PORT_HELP} (default: all links to the target)`)
    .addHelpText('after', unlinkHelp)
    .action((name: string, typed: string, text: string | undefined, _: object, command: Command) =>
      runConfiguration(command, name, clusterMethods.Link, async (session) => {
        const to = text === undefined ? {} : parseServicePort(text);
        const target = await resolveAppName(typed, session).catch((thrown) => {
          // The target may have been destroyed.
          if (asCoveyError(thrown).code === 'not-found') return typed;
          throw thrown;
        });
        return { target, ...to, remove: true };
      }),
    );
}
