import type { Command } from 'commander';
import { formatSize } from '../../access/sizes.ts';
import type { Limits__Output as GivenLimits, Limits } from '../../generated/covey/v1/Limits.ts';
import type { TenantUse__Output as TenantUse } from '../../generated/covey/v1/TenantUse.ts';
import { collect, count } from '../options.ts';
import { ports, processors, size } from './amounts.ts';

/** A limit for each flag; 0 and the empty list are `none`. */
export interface LimitOptions {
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
      'allow deploys from these repositories, such as "git.example.com/agency/*" (repeatable)',
      collect,
    )
    .option('--domain <domain>', 'allow this domain, such as "*.agency.example" (repeatable)', collect)
    .option('--node <node>', 'allow this node (repeatable); `all` allows every node', collect)
    .option(
      '--runtime <name>',
      "run all of the tenant's containers with this Docker runtime, such as runsc (gVisor)",
    )
    .option('--apps <n>', 'limit the number of apps', orNone(count))
    .option('--cpus <n>', 'limit the total CPUs of all apps', orNone(processors))
    .option('--memory <size>', 'limit the total memory of all apps, such as 4G', orNone(size))
    .option('--disk <size>', 'limit the size of volumes and containers per node', orNone(size))
    .option('--images <size>', 'limit the size of images per node', orNone(size))
    .option('--ports <from-to>', 'allow publishing these node ports, such as 20000-20099', (text) =>
      text === 'none' ? [0, 0] : ports(text),
    );
}

const orNone =
  (read: (text: string) => number) =>
  (text: string): number =>
    text === 'none' ? 0 : read(text);

/** What is not given stays as it was. */
export function changedLimits(options: LimitOptions, before: GivenLimits | null | undefined): Limits {
  const { repo, domain, node, apps, cpus, memory, disk, images, ports: range, runtime } = options;
  const list = (given: string[] | undefined, nothing: string, was: string[] = []) =>
    given === undefined ? was : given.filter((each) => each !== nothing);
  return {
    repositories: list(repo, 'none', before?.repositories),
    domains: list(domain, 'none', before?.domains),
    nodes: list(node, 'all', before?.nodes),
    apps: apps ?? before?.apps ?? 0,
    cpus: cpus ?? before?.cpus ?? 0,
    memoryBytes: memory ?? before?.memoryBytes ?? 0,
    diskBytes: disk ?? before?.diskBytes ?? 0,
    imageBytes: images ?? before?.imageBytes ?? 0,
    firstPort: range?.[0] ?? before?.firstPort ?? 0,
    lastPort: range?.[1] ?? before?.lastPort ?? 0,
    runtime: runtime === 'none' ? '' : (runtime ?? before?.runtime ?? ''),
  };
}

export const aligned = (rows: readonly (readonly [string, string])[]): string[] =>
  rows.map(([what, value]) => `${what.padEnd(14)}${value}`);

/**
 * One line for each, with how much of it is used.
 * @param use null: an older peer does not tell it
 */
export function limitRows(
  limits: GivenLimits,
  apps: readonly string[],
  use: TenantUse | null,
): [string, string][] {
  const { firstPort, lastPort } = limits;
  const together = (limit: number, used: number | undefined, text: (amount: number) => string) => {
    if (used === undefined) return limit === 0 ? 'no limit' : text(limit);
    return limit === 0 ? `${text(used)}, no limit` : `${text(used)} of ${text(limit)}`;
  };
  const onEach = (limit: number, kind: 'diskBytes' | 'imageBytes') => {
    const disks = use?.disks.filter((disk) => disk[kind] > 0) ?? [];
    const used = disks.map((disk) => `${disk.node} ${formatSize(disk[kind])}`).join(', ');
    const most = limit === 0 ? 'no limit' : `${formatSize(limit)} on each node`;
    return used === '' ? most : `${most}, used: ${used}`;
  };
  return [
    ['repositories', limits.repositories.join(', ') || 'none'],
    ['domains', limits.domains.join(', ') || 'none'],
    ['nodes', limits.nodes.join(', ') || 'all'],
    ['apps', together(limits.apps, apps.length, String)],
    ['cpus', together(limits.cpus, use?.cpus, String)],
    ['memory', together(limits.memoryBytes, use?.memoryBytes, formatSize)],
    ['disk', onEach(limits.diskBytes, 'diskBytes')],
    ['images', onEach(limits.imageBytes, 'imageBytes')],
    ['ports', firstPort === 0 ? 'none' : `${firstPort}-${lastPort}`],
    ['runtime', limits.runtime || 'node default'],
  ];
}
