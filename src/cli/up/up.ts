import { Command } from 'commander';
import { CATALOG_PREFIX } from '../../lib/catalog.ts';
import { addRehearsalFlags } from '../apps/rehearsal.ts';
import { collectRepeatedOption, SHARE_HELP } from '../options.ts';
import { addUpOperationFlags } from './change.ts';
import { addProtectionFlags, addSettingsFlags, settingOption } from './flags.ts';
import type { UpFlags } from './up-flags.ts';

const help = `
Runs a compose project as it is. covey chooses the nodes, serves the domains
over HTTPS, and replicates all data. The first deploy shows a summary and asks
for confirmation.

A directory is uploaded as it is, with or without git. The values in .env and
in each \`env_file\` are stored encrypted instead. A data directory such as ./data
fills its volume once, and later deploys do not change that volume.

The cluster stores the settings, so a later \`covey up\` needs no flags. It asks
for confirmation only if data would be dropped or no longer be protected.

\`catalog:NAME\` installs a template that \`covey catalog search\` lists. If the app
exists and its template has changed, covey shows the difference and rehearses
the upgrade. A new app is private until you have set it up: its sites get a
password, and its ports stay closed. \`--open '*'\` installs a public app.

With \`--no-start\`, the app stays stopped until \`covey start APP\` or the next
\`covey up\`. Meanwhile, \`covey run APP SERVICE -- COMMAND\` can set it up. If
the app is running, covey asks before it stops it.

Examples:
  covey up --domain shop.example.com
  covey up
  covey up --rehearse
  covey up catalog:dokploy/immich --domain photos.example.com
  covey up --name staging --domain staging.example.com=web:8000 --generate DB_PASSWORD
  covey up https://git.example.com/shop.git --branch main --path deploy --yes`;

export function upCommand(): Command {
  const command = new Command('up')
    .description('deploy a compose project from a directory, git or a catalog')
    .argument(
      '[dir]',
      'directory of the project, URL of a git repository, or catalog:[CATALOG/]NAME (default: the current directory)',
    );
  addSettingsFlags(command).addOption(settingOption('branch'));
  addProtectionFlags(command)
    .addOption(settingOption('durable'))
    .option('--no-durable', 'confirm writing requests at once (default for a new app)')
    .option(
      '--set <key=value>',
      'change any setting, as `covey app set` does (repeatable)',
      collectRepeatedOption,
    )
    .option('--share <volume>', SHARE_HELP, collectRepeatedOption)
    .option('--force-recreate', 'replace all services, including those that are unchanged')
    .option('--update', 'run update.sh in the root of the source before starting the app')
    .option('--no-start', 'leave the app stopped, or stop it, so that setup commands can run first');
  addRehearsalFlags(command, ['update', 'start'])
    .option('--no-rehearse', 'deploy a changed template without a rehearsal')
    .option(
      '--allow-host-access',
      "let a template use its node's Docker socket, paths, network or privileges",
    );
  return addUpOperationFlags(command)
    .addHelpText('after', help)
    .action(async (source: string | undefined, flags: UpFlags) => {
      if (source?.startsWith(CATALOG_PREFIX)) {
        const { upFromCatalog } = await import('./from-catalog.ts');
        return await upFromCatalog(command, source.slice(CATALOG_PREFIX.length), flags);
      }
      // Imported on demand: the app validator is as large as the rest of the CLI.
      const { isRepositoryUrl, upFromRepository } = await import('./from-repository.ts');
      if (source !== undefined && (await isRepositoryUrl(source)))
        return await upFromRepository(command, source, flags);
      if (flags.branch !== undefined)
        command.error('error: `--branch` requires a repository URL; a directory is deployed as it is');
      const { upFromDirectory } = await import('./from-directory.ts');
      await upFromDirectory(command, source, flags);
    });
}
