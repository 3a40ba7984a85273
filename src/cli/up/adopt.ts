import { Command } from 'commander';
import { CoveyError } from '../../lib/errors.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { findDeployedApp, loadAppSettings } from '../names/resolve.ts';
import { assertCanConfirm } from '../operate.ts';
import { APP_HELP } from '../options.ts';
import { withPeer } from '../session.ts';
import { addUpOperationFlags } from './change.ts';
import { deployWithSettings, printNote, type UpOperationFlags } from './deploy.ts';
import { addRouteAndPathFlags, type SettingsFlags } from './flags.ts';
import { routeAndPathChangesOf } from './request.ts';

const help = `
Converts an app that \`covey app deploy\` or \`covey app push\` created, so that
\`covey up\`, \`covey domain\` and \`covey env\` work for it. The app keeps its name,
its nodes and its running commit. Data that is not replicated yet is copied to
replicated volumes while the app is stopped.

The command shows the summary and the plan, and asks for confirmation.
\`covey rollback\` undoes the conversion.

Examples:
  covey app adopt shop --plan
  covey app adopt shop --data /srv/uploads --cache thumbnails`;

export function adoptCommand(): Command {
  const command = new Command('adopt')
    .description('convert an existing app to an app with settings, and protect its data')
    .argument('<app>', APP_HELP);
  return addUpOperationFlags(addRouteAndPathFlags(command))
    .addHelpText('after', help)
    .action(async (typed: string, flags: SettingsFlags & UpOperationFlags) => {
      const changes = routeAndPathChangesOf(flags);
      assertCanConfirm(flags);
      await withPeer(command, async (session) => {
        const { name: app, deployId } = await findDeployedApp(typed, session);
        const { hasSettings } = await loadAppSettings(app, session);
        // A retry of the request that adopted the app is allowed. The peer recognizes it by its ID.
        if (hasSettings && flags.requestId !== deployId)
          throw new CoveyError('conflict', `${app} already has settings.`, {
            hint: 'Change them with `covey up`, `covey domain` or `covey env`.',
          });
        if (await deployWithSettings(session, { ...changes, app, adopt: true }, flags))
          printNote(session, `To undo the conversion, run \`covey rollback ${shellQuote(typed)}\`.`);
      });
    });
}
