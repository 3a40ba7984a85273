import { Command } from 'commander';
import { assertSeesLocalFiles } from '../local-files.ts';
import { resolveAppName } from '../names/resolve.ts';
import { APP_HELP, collectRepeatedOption } from '../options.ts';
import { withPeer } from '../session.ts';
import type { ExportFlags } from './run-export.ts';

const help = `
Writes the project, its variables and secrets, the images that cannot be pulled,
and the data of one snapshot. The app keeps running. Another run sends only the
changes. \`docker compose up\` runs the result, and \`covey up\` brings it back.

The directory's machine needs rsync, and root or sudo.

Examples:
  covey app export shop ./shop
  covey app export shop root@new.example.com:/srv/shop --with postgres`;

export function exportCommand(): Command {
  return new Command('export')
    .description('write an app with its data to a directory that plain Compose runs')
    .argument('<app>', APP_HELP)
    .argument('<dir>', 'a new directory or an earlier export, here or as [USER@]HOST:DIRECTORY')
    .option(
      '--with <target>',
      'also export this linked app, although others use it too (repeatable)',
      collectRepeatedOption,
    )
    .option('--without <target>', 'do not export this linked app (repeatable)', collectRepeatedOption)
    .option('--overwrite', 'discard whatever has changed in the directory since the last export')
    .option('-i, --identity <file>', 'use this private key for SSH')
    .addHelpText('after', help)
    .action(async (typed: string, location: string, flags: ExportFlags, command: Command) => {
      assertSeesLocalFiles('app export');
      const { runExport } = await import('./run-export.ts');
      await withPeer(command, async (session) =>
        runExport(session, await resolveAppName(typed, session), location, flags),
      );
    });
}
