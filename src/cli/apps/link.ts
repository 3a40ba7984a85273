import { Command } from 'commander';
import type { AppLink__Output as AppLink } from '../../generated/covey/v1/AppLink.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { runOperationOnPeer } from '../operate.ts';
import { APP_HELP, PLAN_HELP, WAIT_HELP } from '../options.ts';
import { print, sanitizeLine } from '../output.ts';
import { withPeer } from '../session.ts';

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

interface Options {
  plan?: boolean;
  wait?: boolean;
}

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

const withOptions = (command: Command): Command =>
  command.option('--plan', PLAN_HELP).option('--wait', WAIT_HELP);

export function linkCommand(): Command {
  return withOptions(new Command('link'))
    .description('let an app reach a port of another app, on any node')
    .argument('<app>', APP_HELP)
    .argument('<target>', 'app that has the port: its full or short name')
    .argument('<port>', PORT_HELP)
    .addHelpText('after', linkHelp)
    .action(
      (
        name: string,
        typed: string,
        text: string,
        { plan = false, wait = false }: Options,
        command: Command,
      ) =>
        withPeer(command, async (session) => {
          const { connection, signal, json } = session;
          const to = parseServicePort(text);
          const [app, target] = [await resolveAppName(name, session), await resolveAppName(typed, session)];
          await runOperationOnPeer(session, clusterMethods.Link, {
            app,
            target,
            ...to,
            wait,
            planOnly: plan,
          });
          if (plan || json) return;
          const reply = await connection.call(clusterMethods.App, { app }, { signal });
          const isRequested = (link: AppLink) =>
            !link.isTargetGone &&
            link.target === target &&
            link.port === to.port &&
            ['', link.service].includes(to.service);
          for (const { host, port } of reply.app?.links.filter(isRequested) ?? [])
            print(sanitizeLine(`${name} reaches ${typed} at ${host}:${port}.`));
        }),
    );
}

export function unlinkCommand(): Command {
  return withOptions(new Command('unlink'))
    .description("remove an app's links to another app")
    .argument('<app>', APP_HELP)
    .argument('<target>', 'app that has the port: its full or short name')
    .argument('[port]', `${PORT_HELP} (default: all links to the target)`)
    .addHelpText('after', unlinkHelp)
    .action(
      (
        name: string,
        typed: string,
        text: string | undefined,
        { plan = false, wait = false }: Options,
        command: Command,
      ) =>
        withPeer(command, async (session) => {
          const to = text === undefined ? {} : parseServicePort(text);
          const app = await resolveAppName(name, session);
          const target = await resolveAppName(typed, session).catch((thrown) => {
            // The target may have been destroyed.
            if (asCoveyError(thrown).code === 'not-found') return typed;
            throw thrown;
          });
          const request = { app, target, ...to, remove: true, wait, planOnly: plan };
          await runOperationOnPeer(session, clusterMethods.Link, request);
        }),
    );
}
