import { Argument, Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { APP_HELP } from '../options.ts';
import { print, printJson } from '../output.ts';
import { withPeer } from '../session.ts';

const help = `
In maintenance mode, the app's sites respond with status 503 and the maintenance
page. Its containers keep running.

Examples:
  covey app maintenance on shop
  covey app maintenance off shop`;

export function maintenanceCommand(): Command {
  return new Command('maintenance')
    .description("turn an app's maintenance mode on or off")
    .addArgument(
      new Argument('<state>', 'whether to serve the maintenance page instead of the app').choices([
        'on',
        'off',
      ]),
    )
    .argument('<app>', APP_HELP)
    .addHelpText('after', help)
    .action(async (state: 'on' | 'off', typed: string, _: object, command: Command) => {
      await withPeer(command, async (session) => {
        const { connection, signal, json } = session;
        const app = await resolveAppName(typed, session);
        await connection.call(clusterMethods.Maintenance, { app, on: state === 'on' }, { signal });
        if (json) printJson({ app, maintenance: state === 'on' });
        else print(await session.shorten(`${app}: maintenance ${state}`));
      });
    });
}
