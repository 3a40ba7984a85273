import type { Command } from 'commander';
import type { Limits, Limits__Output as ReportedLimits } from '../../generated/covey/v1/Limits.ts';
import type { TenantUse__Output as TenantUse } from '../../generated/covey/v1/TenantUse.ts';
import { formatSize } from '../../lib/bytes.ts';
import { collectRepeatedOption, parsePositiveIntegerOption } from '../options.ts';
import { parseCpusOption, parsePortRangeOption, parseSizeOption } from './amounts.ts';

/** The flags that set a tenant's limits. The value `none` is stored as 0 or as an empty list. */
export interface TenantLimitOptions {
  repo?: string[];
  domain?: string[];
  node?: string[];
  apps?: number;
  cpus?: number;
  memory?: number;
  disk?: number;
  images?: number;
  ports?: readonly [number, number];
  runtime?: string;
}

export function addLimitOptions(command: Command): Command {
  return command
    .optionsGroup('Tenant limits:')
    .option(
      '--repo <pattern>',
      'allow deploys from these repositories, such as "git.example.com/agency/*"; "covey:*" allows uploads with `covey up` and `covey app push` (repeatable)',
      collectRepeatedOption,
    )
    .option(
      '--domain <domain>',
      'allow this domain, such as "*.agency.example" (repeatable)',
      collectRepeatedOption,
    )
    .option('--node <node>', 'allow this node (repeatable); `all` allows every node', collectRepeatedOption)
    .option(
      '--runtime <name>',
      "run all of the tenant's containers with this Docker runtime, such as runsc (gVisor)",
    )
    .option('--apps <n>', 'limit the number of apps', orNone(parsePositiveIntegerOption))
    .option('--cpus <n>', 'limit the total CPUs of all apps', orNone(parseCpusOption))
    .option('--memory <size>', 'limit the total memory of all apps, such as 4G', orNone(parseSizeOption))
    .option('--disk <size>', 'limit the size of volumes and containers per node', orNone(parseSizeOption))
    .option('--images <size>', 'limit the size of images per node', orNone(parseSizeOption))
    .option('--ports <from-to>', 'allow publishing these node ports, such as 20000-20099', (text) =>
      text === 'none' ? [0, 0] : parsePortRangeOption(text),
    );
}

const orNone =
  (parse: (text: string) => number) =>
  (text: string): number =>
    text === 'none' ? 0 : parse(text);

/** Returns the current limits with the options applied. Limits without an option do not change. */
export function applyLimitOptions(
  options: TenantLimitOptions,
  current: ReportedLimits | null | undefined,
): Limits {
  const { repo, domain, node, apps, cpus, memory, disk, images, ports: range, runtime } = options;
  const list = (values: string[] | undefined, emptyKeyword: string, previous: string[] = []) =>
    values === undefined ? previous : values.filter((each) => each !== emptyKeyword);
  return {
    repositories: list(repo, 'none', current?.repositories),
    domains: list(domain, 'none', current?.domains),
    nodes: list(node, 'all', current?.nodes),
    apps: apps ?? current?.apps ?? 0,
    cpus: cpus ?? current?.cpus ?? 0,
    memoryBytes: memory ?? current?.memoryBytes ?? 0,
    diskBytes: disk ?? current?.diskBytes ?? 0,
    imageBytes: images ?? current?.imageBytes ?? 0,
    firstPort: range?.[0] ?? current?.firstPort ?? 0,
    lastPort: range?.[1] ?? current?.lastPort ?? 0,
    runtime: runtime === 'none' ? '' : (runtime ?? current?.runtime ?? ''),
  };
}

export const alignLabeledRows = (rows: readonly (readonly [string, string])[]): string[] =>
  rows.map(([label, value]) => `${label.padEnd(14)}${value}`);

/**
 * Returns a label and a value for each limit, including the current usage.
 * @param usage null if the reply has none, as after a change of the user
 */
export function limitRows(
  limits: ReportedLimits,
  apps: readonly string[],
  usage: TenantUse | null,
): [string, string][] {
  const { firstPort, lastPort } = limits;
  const totalText = (limit: number, used: number | undefined, format: (amount: number) => string) => {
    if (used === undefined) return limit === 0 ? 'no limit' : format(limit);
    return limit === 0 ? `${format(used)}, no limit` : `${format(used)} of ${format(limit)}`;
  };
  const perNodeText = (limit: number, kind: 'diskBytes' | 'imageBytes') => {
    const disks = usage?.disks.filter((disk) => disk[kind] > 0) ?? [];
    const used = disks.map((disk) => `${disk.node} ${formatSize(disk[kind])}`).join(', ');
    const limitText = limit === 0 ? 'no limit' : `${formatSize(limit)} on each node`;
    return used === '' ? limitText : `${limitText}, used: ${used}`;
  };
  return [
    ['repositories', limits.repositories.join(', ') || 'none'],
    ['domains', limits.domains.join(', ') || 'none'],
    ['nodes', limits.nodes.join(', ') || 'all'],
    ['apps', totalText(limits.apps, apps.length, String)],
    ['cpus', totalText(limits.cpus, usage?.cpus, String)],
    ['memory', totalText(limits.memoryBytes, usage?.memoryBytes, formatSize)],
    ['disk', perNodeText(limits.diskBytes, 'diskBytes')],
    ['images', perNodeText(limits.imageBytes, 'imageBytes')],
    ['ports', firstPort === 0 ? 'none' : `${firstPort}-${lastPort}`],
    ['runtime', limits.runtime || 'node default'],
  ];
}
