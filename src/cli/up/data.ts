import { Command } from 'commander';
import { normalizeMountPath } from '../../app/settings/data/mount-paths.ts';
import type { PathUse } from '../../app/settings/settings.ts';
import { APP_HELP } from '../options.ts';
import { addUpOperationFlags, runSettingsChange } from './change.ts';

const addHelp = `
Stores each path in a replicated volume, with its current content. Later deploys
leave that data unchanged, even if the source has other files there.

This command deploys the running commit as \`covey up --data\` would, and works
from any directory.

Example:
  covey volume add shop ./db.sqlite3 ./public/uploads`;

const ignoreHelp = `
Deploys then replace the paths with the source's version, without a question,
and discard what the app has written there. It has the effect of
\`covey up --release-path\`, and works from any directory.

Example:
  covey volume ignore shop ./public/thumbnails`;

export function addDataCommand(): Command {
  return pathsCommand('add', 'data')
    .description("keep deploys from changing files or directories next to an app's code")
    .addHelpText('after', addHelp);
}

export function ignoreDataCommand(): Command {
  return pathsCommand('ignore', 'release')
    .description("mark files or directories next to an app's code as disposable")
    .addHelpText('after', ignoreHelp);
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
