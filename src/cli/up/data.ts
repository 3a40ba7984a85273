import { Command } from 'commander';
import { normalizeMountPath } from '../../app/settings/data/mount-paths.ts';
import type { PathUse } from '../../app/settings/settings.ts';
import { APP_HELP } from '../options.ts';
import { addUpOperationFlags, runSettingsChange } from './change.ts';

const help = `
\`covey status\` reports the files that an app writes into its release directory.
These commands deploy the running commit with a decision about such a path. They
have the effect of \`covey up --data\` and \`covey up --release-path\`, and work
from any directory.

Examples:
  covey data add shop ./db.sqlite3 ./public/uploads
  covey data ignore shop ./public/thumbnails`;

const addHelp = `
Stops the app, copies the current content of each path into a replicated volume,
and starts the app again. Later deploys leave that data unchanged.

Example:
  covey data add shop ./db.sqlite3 ./public/uploads`;

const ignoreHelp = `
Each deploy, move and failover then replaces the paths with the source's
version, without a question. This command does so too.

Example:
  covey data ignore shop ./public/thumbnails`;

export function dataCommand(): Command {
  return new Command('data')
    .description('protect or ignore the files that an app writes next to its code')
    .addHelpText('after', help)
    .addCommand(
      pathsCommand('add', 'data')
        .description('store files or directories in replicated volumes')
        .addHelpText('after', addHelp),
    )
    .addCommand(
      pathsCommand('ignore', 'release')
        .description('mark files or directories as disposable')
        .addHelpText('after', ignoreHelp),
    );
}

function pathsCommand(name: string, use: PathUse): Command {
  return addUpOperationFlags(new Command(name))
    .argument('<app>', APP_HELP)
    .argument('<paths...>', "paths relative to the project's directory")
    .action(async (app: string, paths: string[], _: object, command: Command) => {
      await runSettingsChange(command, app, () => ({
        paths: paths.map((path) => ({ path: normalizeMountPath(path), use })),
      }));
    });
}
