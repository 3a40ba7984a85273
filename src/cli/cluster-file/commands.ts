import { Command } from 'commander';
import { parsePositiveIntegerOption } from '../options.ts';
import { withPeer } from '../session.ts';
import type { ApplyContext } from './change-app.ts';
import { consents } from './difference.ts';

const exportHelp = `
Each secret appears as a reference, such as \${SHOP_DB_PASSWORD}. Directories
are relative to the current one.

Examples:
  covey cluster export > cluster.yaml
  covey cluster export --secrets secrets.env > cluster.yaml`;

// Node.js would take the flag `--env-file` for its own, and exit if that file does not exist yet.
export function exportClusterCommand(): Command {
  return new Command('export')
    .description("print the cluster's settings, users and apps as one YAML file")
    .option('--secrets <file>', 'write the values of the secrets to this env file')
    .addHelpText('after', exportHelp)
    .action(async ({ secrets }: { secrets?: string }, command: Command) => {
      const { exportCluster } = await import('./export.ts');
      await withPeer(command, (session) => exportCluster(session, secrets));
    });
}

const applyHelp = `
Changes only what differs from the file, and asks no questions. If a change
fails or lacks its flag, the others still run. Run it again to continue.
docs/reference/cluster-file.md describes the file.

Examples:
  covey cluster apply cluster.yaml --plan
  covey cluster apply cluster.yaml --secrets secrets.env`;

interface ApplyFlags {
  plan?: boolean;
  secrets?: string;
  prune?: boolean;
  allowAccess?: boolean;
  allowDataLoss?: boolean;
  parallel?: number;
}

const DEFAULT_PARALLEL_APPS = 6;

export function applyClusterCommand(): Command {
  return new Command('apply')
    .description('make the cluster match a file from `covey cluster export`')
    .argument('<file>', 'the cluster file')
    .option('--plan', 'print the differences without changing anything')
    .option(
      '--secrets <file>',
      'read the values of references from this env file, in addition to the environment',
    )
    .option(
      '--prune',
      'destroy the apps and remove the users, settings, variables and secrets that the file lacks',
    )
    .option('--allow-access', 'apply the changes that admit further users, clients or apps')
    .option('--allow-data-loss', 'apply the changes that drop data or backups, or end their protection')
    .option(
      '--parallel <n>',
      `change this many apps at a time (default: ${DEFAULT_PARALLEL_APPS})`,
      parsePositiveIntegerOption,
    )
    .addHelpText('after', applyHelp)
    .action(async (path: string, flags: ApplyFlags, command: Command) => {
      const [{ readClusterFile }, { loadReferenceValues }, { applyClusterFile }] = await Promise.all([
        import('./read-file.ts'),
        import('./references.ts'),
        import('./apply.ts'),
      ]);
      const file = await readClusterFile(path, await loadReferenceValues(flags.secrets));
      const { plan = false, parallel = DEFAULT_PARALLEL_APPS } = flags;
      const given = consents({
        '--prune': flags.prune,
        '--allow-access': flags.allowAccess,
        '--allow-data-loss': flags.allowDataLoss,
      });
      const withToken: ApplyContext['withToken'] = (token, work) => withPeer(command, work, { token });
      await withPeer(command, (session) =>
        applyClusterFile({ session, file, given, created: new Set(), withToken }, { plan, parallel }),
      );
    });
}
