import { basename } from 'node:path';
import type { z } from 'zod';
import { furtherNodes } from '../../../app/definition/balanced.ts';
import { deployFolder } from '../../../app/record.ts';
import type { PastRelease } from '../../../app/releases.ts';
import type { Existing } from '../../../cluster/records.ts';
import { fetchResult } from '../../../engine/actions/fetch.ts';
import type { Operation } from '../../../engine/operations/operation.ts';
import type { Action } from '../../../engine/plan.ts';
import { short } from '../../../engine/planner/release-steps.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import type { PeerClients } from '../../../rpc/peer-client.ts';
import { tooOld } from '../ownership.ts';

type Fetch = Extract<Action, { kind: 'fetch' }>;

export interface Obtain {
  operation: Pick<Operation, 'app' | 'prepare' | 'forget' | 'emit' | 'signal'>;
  peer: PeerClients;
  /** The node that needs the release. */
  master: string;
  /** The other live nodes, as they are asked; doubles and the master are passed over. */
  others: readonly string[];
  /** From a release that ran, where `ran` is of the same commit, else from git. */
  fetch: Fetch;
  /** The release that ran will do where nobody reaches git: a takeover must not depend on it. */
  orRan: boolean;
}

/** `takenFrom`: the node that had the release; undefined: it is made anew. */
export type Obtained = z.output<typeof fetchResult>;

/** A node that does not reach the repository, and why. */
interface Refusal {
  node: string;
  error: CoveyError;
}

/**
 * Obtains the release on its master: from a node that has it, from git, or from the first other
 * node that reaches git, which keeps nothing. Errors: those of a fetch; `unavailable` with every
 * node and its reason if none reaches the repository.
 */
export async function obtain(input: Obtain): Promise<Obtained> {
  const { operation, peer, master, fetch } = input;
  const refusals: Refusal[] = [];
  const title = `fetch ${fetch.commit === '' ? `branch ${fetch.branch}` : `commit ${short(fetch.commit)}`}`;
  const fetched = async (node: string) => {
    try {
      const found = fetchResult.parse(await operation.prepare(node, title, fetch));
      if (fetch.bounds && !found.isBounded && !fetch.bounds.ran.includes(found.commit)) throw tooOld(node);
      return found;
    } catch (thrown) {
      const error = asCoveyError(thrown);
      // Anything else is the same from everywhere: no such branch, say.
      if (error.code !== 'unavailable') throw error;
      refusals.push({ node, error });
      return undefined;
    }
  };

  const warnUnreachable = (effect: string) => {
    const message = joinSentences([effect, refusals[0]?.error.message ?? '']);
    const warning = createWarning('repository-unreachable', { node: master, message });
    operation.emit(warningProgress(operation.app, warning));
  };

  const own = await fetched(master);
  if (own !== undefined) return own;
  // If it is the master's peer that does not answer, nobody can help it.
  await peer(master).Hello({}, { signal: operation.signal });
  for (const node of new Set(input.others)) {
    if (node === master) continue;
    try {
      const found = await fetched(node);
      if (found === undefined) continue;
      warnUnreachable(`${master} cannot reach the repository, so it gets the release from ${node}.`);
      const { commit } = found;
      const taking = { ...fetch, commit, from: node };
      await operation.prepare(master, `fetch commit ${short(commit)} from ${node}`, taking);
      return found;
    } finally {
      // Also where it failed: a fetch that was cut off from us may have ended well there.
      await operation.forget(node, title, fetch);
    }
  }
  if (!input.orRan || !fetch.ran) throw unreached(refusals);
  warnUnreachable(
    `No live node can reach the repository, so ${master} runs the release that it already has.`,
  );
  const { commit, release } = fetch.ran;
  const taking = { ...fetch, commit, from: master, release };
  await operation.prepare(master, `use the local copy of commit ${short(commit)}`, taking);
  return { commit, takenFrom: master };
}

/** The last release of a commit, and the live nodes that may have it, the nearest first. */
export function ranBefore(
  root: string,
  about: {
    existing: Existing | undefined;
    releases: readonly PastRelease[];
    commit: string | undefined;
    master: string;
    live: readonly string[];
  },
): Fetch['ran'] {
  const { existing, releases, commit, master, live } = about;
  if (!existing || !commit) return undefined;
  const { name, record } = existing;
  const found = [...releases.map((past) => past.record), record].findLast((each) => each.commit === commit);
  if (!found) return undefined;
  const nodes = new Set([master, record.master, record.slave ?? '', ...furtherNodes(record)]);
  const release = basename(deployFolder(root, name, found));
  return { commit, release, nodes: [...nodes].filter((node) => live.includes(node)) };
}

/** The live nodes, those first that are most likely to reach the repository. */
export function askedInOrder(
  coordinator: string,
  existing: Existing | undefined,
  slave: string,
  live: readonly string[],
): string[] {
  const first = [coordinator, existing?.record.master ?? '', slave].filter((node) => live.includes(node));
  return [...new Set([...first, ...live])];
}

/** One error of all; what several nodes say in the same words stands there once. */
function unreached(refusals: readonly Refusal[]): CoveyError {
  const [first] = refusals;
  if (first && refusals.length === 1) return first.error;
  const nodesBy = Map.groupBy(refusals, ({ error }) => error.message);
  const reasons = [...nodesBy].map(
    ([message, all]) => `${all.map(({ node }) => node).join(', ')}: ${message}`,
  );
  return new CoveyError('unavailable', `No live node can reach the repository. ${reasons.join('\n')}`, {
    cause: first?.error,
    ...(first?.error.hint === undefined ? {} : { hint: first.error.hint }),
  });
}
