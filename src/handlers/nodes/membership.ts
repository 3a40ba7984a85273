import { JOURNAL_PREFIX } from '../../app/keys.ts';
import { loadRecords } from '../../cluster/records.ts';
import { liveNames } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Member } from '../../consul/members.ts';
import { readJournal, unfinished } from '../../engine/journal.ts';
import { CoveyError } from '../../lib/errors.ts';

/** Who belongs to the cluster, changed for good. */
export interface Membership {
  /** This node's Consul leaves and stays stopped; then the others are told. Nothing cancels it. */
  leave(signal: AbortSignal): Promise<void>;
  /** A node that is not alive is taken out: of the majority at once; `forget`: of the list too. */
  remove(node: string, options: { forget: boolean; signal: AbortSignal }): Promise<void>;
}

/** @throws CoveyError `not-found` */
function memberNamed(node: string, members: readonly Member[]): Member {
  const member = members.find(({ name }) => name === node);
  if (member) return member;
  throw noNode(node);
}

export const noNode = (node: string): CoveyError =>
  new CoveyError('not-found', `There is no node ${node}.`, { hint: 'Run `covey nodes` to list the nodes.' });

/** @throws CoveyError `not-found`; `refused` where it is not alive, or the others need it */
export function assertMayLeave(node: string, members: readonly Member[]): void {
  const { state, server } = memberNamed(node, members);
  if (state !== 'alive') {
    throw new CoveyError(
      'refused',
      `${node} cannot leave the cluster, because Consul reports it as "${state}".`,
      {
        hint: `If the node is permanently lost, run \`covey remove ${node}\` through another node.`,
      },
    );
  }
  const others = members.filter(({ name, state: of }) => name !== node && of !== 'left');
  const alive = liveNames(others);
  if (alive.length === 0) {
    throw new CoveyError('refused', `${node} cannot leave the cluster, because it is the only live node.`, {
      hint: 'To stop covey on the node, run `docker compose down` there.',
    });
  }
  const servers = others.filter((other) => other.server);
  const living = liveNames(servers);
  if (!server || living.length > servers.length / 2) return;
  const lacking = servers.filter(({ state: of }) => of !== 'alive').map(({ name }) => name);
  const hint = 'Bring the failed nodes back first, or remove them with `covey remove`.';
  throw new CoveyError(
    'refused',
    `Consul would lose its majority without ${node}, because ${lacking.join(', ')} failed.`,
    { hint },
  );
}

/** @throws CoveyError `refused` where a record names the node, or might */
export async function assertWithoutApps(
  node: string,
  { kv, hint, signal }: { kv: Kv; hint: string; signal: AbortSignal },
): Promise<void> {
  const { readable, unreadable } = await loadRecords(kv, signal);
  const inRole = (role: 'master' | 'slave') => {
    const apps = readable.filter(({ record }) => record[role] === node).map(({ name }) => name);
    return apps.length === 0 ? [] : [`the ${role} of ${apps.join(', ')}`];
  };
  const parts = [...inRole('master'), ...inRole('slave')];
  if (parts.length > 0)
    throw new CoveyError('refused', `${node} is still ${parts.join(', and ')}.`, { hint });
  if (unreadable.length === 0) return;
  const names = unreadable.map(({ name }) => name).join(', ');
  throw new CoveyError('refused', `Cannot read the record of ${names}, which may still use ${node}.`, {
    hint: 'Run `covey status` to see the error, and correct the key `app/NAME` in Consul.',
  });
}

/** @throws CoveyError `refused` where a service that decides by majority would lose a member */
export async function assertNoMember(node: string, kv: Kv, signal: AbortSignal): Promise<void> {
  const { readable } = await loadRecords(kv, signal);
  const parts = readable.flatMap(({ name, record: { balanced } }) =>
    balanced?.quorum && balanced.nodes.includes(node) ? [`${balanced.quorum.join(', ')} of ${name}`] : [],
  );
  if (parts.length === 0) return;
  throw new CoveyError('refused', `${node} still runs a quorum member of ${parts.join(', and of ')}.`, {
    hint: "Replace the node in the service's `covey.nodes` label in the compose file, then commit and deploy the change.",
  });
}

/** @throws CoveyError `refused` while an operation has something to do on the node */
export async function assertIdle(node: string, kv: Kv, signal: AbortSignal): Promise<void> {
  for (const { key } of await kv.list(JOURNAL_PREFIX, { signal, consistent: true })) {
    const app = key.slice(JOURNAL_PREFIX.length);
    const entry = (await readJournal(kv, app, signal))?.entry;
    if (!entry) continue;
    const steps = entry.committed ? unfinished(entry) : entry.steps;
    if (!steps.some((step) => step.node === node)) continue;
    throw new CoveyError('refused', `An unfinished ${entry.operation} of ${app} still needs ${node}.`, {
      hint: `Wait until \`covey history ${app}\` shows that it has finished. If its coordinator has died, another peer recovers the operation within a minute.`,
    });
  }
}
