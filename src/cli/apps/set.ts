import { Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { APP_HELP } from '../options.ts';
import { withPeer } from '../session.ts';
import { addSettingChangeFlags } from '../up/change.ts';
import { deployWithSettings, type UpOperationFlags } from '../up/deploy.ts';
import { settingsFieldOf } from '../up/request.ts';

const help = `
The keys are those of \`x-covey\`, and a value is YAML. An empty value resets a
setting. All changes take effect together. covey deploys the running commit only
if a setting belongs to the release. docs/reference/app-settings.md lists them.

Examples:
  covey app set shop 'backup={every: 6h}' failover-test=7d
  covey app set shop 'links=[postgres:5432]' 'variables={DB_HOST: db.postgres.internal}'
  covey app set shop durable=`;

export function setCommand(): Command {
  const command = new Command('set')
    .description("change an app's settings")
    .argument('<app>', APP_HELP)
    .argument('<settings...>', 'settings, each as KEY=VALUE');
  return addSettingChangeFlags(command)
    .addHelpText('after', help)
    .action(async (typed: string, set: string[], flags: UpOperationFlags & { open?: string[] }) => {
      const settings = settingsFieldOf(set);
      await withPeer(command, async (session) => {
        const { connection, signal } = session;
        const app = await resolveAppName(typed, session);
        const stored = await connection.call(clusterMethods.Settings, { app }, { signal });
        await deployWithSettings(session, { app, settings, open: flags.open ?? [] }, { ...flags, stored });
      });
    });
}
