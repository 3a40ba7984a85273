import { Command, Option } from 'commander';
import type { AppResources__Output as AppResources } from '../../generated/covey/v1/AppResources.ts';
import type { UsageReply__Output as UsageReply } from '../../generated/covey/v1/UsageReply.ts';
import { formatSize } from '../../lib/bytes.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { formatTable, formatTitledList } from '../output.ts';

const COLUMNS = {
  cpu: { field: 'cpuPercent', format: (percent: number) => `${percent.toFixed(1)}%` },
  memory: { field: 'memoryBytes', format: formatSize },
  processes: { field: 'processes', format: String },
  disk: { field: 'diskBytes', format: formatSize },
  snapshots: { field: 'snapshots', format: String },
  requests: { field: 'requests', format: String },
  errors: { field: 'errors', format: String },
} as const satisfies Record<string, { field: keyof AppResources; format(value: number): string }>;

type ColumnName = keyof typeof COLUMNS;

const help = `
100% CPU is one core. DISK is the size of the replicated volumes. REQUESTS and
ERRORS (status 5xx) are those of the last hour.

Examples:
  covey top
  covey top --sort memory`;

export function topCommand(): Command {
  return new Command('top')
    .description('show the CPU, memory, disk and requests of all apps')
    .addOption(
      new Option('--sort <column>', 'sort by this column').choices(Object.keys(COLUMNS)).default('cpu'),
    )
    .addHelpText('after', help)
    .action(async ({ sort }: { sort: ColumnName }, command: Command) => {
      await callAndPrint(command, clusterMethods.Usage, {}, (reply) => topText(reply, sort));
    });
}

function topText({ resources, problems }: UsageReply, sort: ColumnName): string {
  const { field: sortField } = COLUMNS[sort];
  const rows = resources
    .toSorted((a, b) => b[sortField] - a[sortField])
    .map((each) => [
      each.app,
      each.master,
      ...Object.values(COLUMNS).map(({ field, format }) => format(each[field])),
    ]);
  const titles = ['APP', 'MASTER', ...Object.keys(COLUMNS).map((name) => name.toUpperCase())];
  return [
    formatTable(titles, rows, 'No apps.'),
    ...(problems.length === 0 ? [] : [formatTitledList('These nodes are missing:', problems)]),
  ].join('\n\n');
}
