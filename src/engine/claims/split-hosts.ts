import type { AppRecord, NamedRecord } from '../../app/record.ts';
import { isSplit, siteHosts } from '../../app/shared-hosts.ts';
import type { Kv } from '../../consul/kv.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { isInMaintenance } from '../operations/maintenance.ts';

interface SplitHostContext {
  kv: Pick<Kv, 'get'>;
  /** The app's record before the operation. */
  old: AppRecord | undefined;
  /** Names of the nodes that are alive. */
  live: readonly string[];
  signal: AbortSignal;
}

/**
 * Rejects an operation that would put apps that share a host on different nodes. A split is allowed
 * if no reachable app is lost by it: if it exists already, if the other app's node is down, or if
 * one of the two apps is in maintenance. Returns a warning for each allowed split.
 * @throws CoveyError `refused`
 */
export async function checkSplitHosts(
  app: NamedRecord,
  others: readonly NamedRecord[],
  { kv, old, live, signal }: SplitHostContext,
): Promise<Problem[]> {
  const { name, record } = app;
  const before = old && { name, record: old };
  const splits = siteHosts(app).flatMap((host) =>
    others.filter((other) => isSplit(host, app, other)).map((other) => ({ host, other })),
  );
  const blocking: typeof splits = [];
  for (const { host, other } of splits) {
    if ((before && isSplit(host, before, other)) || !live.includes(other.record.master)) continue;
    if ((await isInMaintenance(kv, name, signal)) || (await isInMaintenance(kv, other.name, signal)))
      continue;
    blocking.push({ host, other });
  }
  const describe = ({ host, other }: (typeof splits)[number]) =>
    `${host} with ${other.name} on ${other.record.master}`;
  if (blocking.length === 0) {
    return splits.map((split) =>
      createWarning('host-split', {
        node: split.other.record.master,
        subject: split.host,
        message: `${name} shares ${describe(split)}. Only one of the two apps is reachable at that host.`,
        fix: 'Run both apps on the same node.',
      }),
    );
  }
  const blockers = [...new Set(blocking.map(({ other }) => other))];
  throw new CoveyError(
    'refused',
    `${name} cannot run on ${record.master}: it shares ${blocking.map(describe).join(', ')}, and a host is routed to one node only.`,
    { hint: hintFor(app, blockers, old?.master) },
  );
}

function hintFor(
  { name, record: { master } }: NamedRecord,
  others: readonly NamedRecord[],
  oldMaster?: string,
): string {
  const forEach = (command: (other: string) => string) => others.map((other) => command(other.name));
  const theirs = others[0]?.record.master;
  if (oldMaster === undefined)
    return `Deploy or restore the app with \`--master ${theirs}\`, or use another host name.`;
  if (oldMaster === master)
    return `Move the app before you add this host: run \`covey move ${name} --to ${theirs} --same-commit\`.`;
  const commands = [
    ...forEach((other) => `covey app maintenance on ${other}`),
    `covey move ${name} --to ${master} --same-commit`,
    ...forEach((other) => `covey move ${other} --to ${master} --same-commit`),
    ...forEach((other) => `covey app maintenance off ${other}`),
  ];
  return `To move the apps together, run \`${commands.join(' && ')}\`.`;
}
