import { Command } from 'commander';
import { assertSeesLocalFiles } from '../local-files.ts';
import { collectRepeatedOption, SHARE_HELP } from '../options.ts';
import { addProtectionFlags, addSettingsFlags } from '../up/flags.ts';
import type { ImportFlags } from './flags.ts';

const help = `
Takes over a running Compose project from a Docker host. covey copies the
source, the variables, the images and the data while the app keeps running.
It then stops the app, copies the rest, and starts it in the cluster.

Nothing is deleted on the old host. If the import fails, the old app is
restarted. To resume an interrupted import, run the same command again.

The SSH user needs access to Docker. covey uses your SSH configuration and keys.

Examples:
  covey app import deploy@old.example.com:/srv/shop --rehearse
  covey app import deploy@old.example.com:/srv/shop --domain shop.example.com
  covey app import ssh://root@old.example.com:2222/srv/shop --master node2 --yes`;

export function importCommand(): Command {
  const command = new Command('import')
    .description('take over a running compose project from another Docker host, with its data')
    .argument('<location>', 'the project, as [USER@]HOST:DIRECTORY or ssh://[USER@]HOST[:PORT]/DIRECTORY')
    .option('--rehearse', 'import a copy named NAME-rehearsal, and leave the original running')
    .option('--pause', 'with `--rehearse`, pause the original during the last round, for a consistent copy')
    .option('--project <name>', 'choose this compose project, if the directory has several')
    .option(
      '--leave <path>',
      'do not copy this path or volume of the old host (repeatable)',
      collectRepeatedOption,
    )
    .option('--share <volume>', SHARE_HELP, collectRepeatedOption)
    .option('-i, --identity <file>', 'use this private key for SSH');
  return addProtectionFlags(addSettingsFlags(command))
    .option('-y, --yes', 'accept the default answer to each question, and skip the confirmation')
    .option('--plan', 'show what would be imported, without copying data or stopping the app')
    .addHelpText('after', help)
    .action(async (location: string, flags: ImportFlags) => {
      if (flags.pause && !flags.rehearse) command.error('error: `--pause` requires `--rehearse`');
      assertSeesLocalFiles('app import');
      // Imported on demand: the app validator is as large as the rest of the CLI.
      const { runImport } = await import('./run-import.ts');
      await runImport(command, location, flags);
    });
}
