import { basename } from 'node:path';
import type { z } from 'zod';
import { additionalNodes } from '../../../app/definition/balanced.ts';
import { deployDirectory } from '../../../app/record.ts';
import type { PastRelease } from '../../../app/releases.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import { type FetchAction, fetchResult } from '../../../engine/actions/fetch.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { describeCode } from '../../../engine/planner/release-steps.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import type { PeerClients } from '../../../rpc/peer-client.ts';

export interface ObtainReleaseInput {
  operation: Pick<AppOperation, 'app' | 'prepare' | 'forget' | 'emit' | 'signal'>;
  peer: PeerClients;
  /** The node that needs the release. */
  master: string;
  /** The other live nodes, in the order to try them. Duplicates and the master are skipped. */
  others: readonly string[];
  /**
   * The fetch action. It copies the release in `ran` if that has the same commit, else uses git.
   */
  fetch: FetchAction;
  /** Use the release in `fetch.ran` if no node can reach git. A failover must not depend on git. */
  allowLocalCopy: boolean;
}

/** `takenFrom` is the node that had the release, or undefined if it is a fresh checkout. */
export type ObtainedRelease = z.output<typeof fetchResult>;

/** A node that cannot reach the repository, with its error. */
interface FetchFailure {
  node: string;
  error: CoveyError;
}

/**
 * Fetches the release onto its master: from a node that has it, from git, or through the first
 * other node that can reach git. That node deletes its copy afterwards.
 * Errors: those of the `fetch` step; `unavailable`, with the reason of each node, if no node can
 * reach the repository.
 */
export async function obtainRelease(input: ObtainReleaseInput): Promise<ObtainedRelease> {
  const { operation, peer, master, fetch } = input;
  const failures: FetchFailure[] = [];
  const codeOf = (commit: string) => describeCode(commit, fetch.settings?.settings);
  const title = `fetch ${fetch.commit === '' ? `branch ${fetch.branch}` : codeOf(fetch.commit)}`;
  const tryFetch = async (node: string) => {
    try {
      return fetchResult.parse(await operation.prepare(node, title, fetch));
    } catch (thrown) {
      const error = asCoveyError(thrown);
      // Any other error, such as a missing branch, would be the same on every node.
      if (error.code !== 'unavailable') throw error;
      failures.push({ node, error });
      return undefined;
    }
  };

  const warnUnreachable = (effect: string) => {
    const message = joinSentences([effect, failures[0]?.error.message ?? '']);
    const warning = createWarning('repository-unreachable', { node: master, message });
    operation.emit(warningProgress(operation.app, warning));
  };

  const masterResult = await tryFetch(master);
  if (masterResult !== undefined) return masterResult;
  // If the master's peer itself is unreachable, trying other nodes is pointless.
  await peer(master).Hello({}, { signal: operation.signal });
  for (const node of new Set(input.others)) {
    if (node === master) continue;
    try {
      const result = await tryFetch(node);
      if (result === undefined) continue;
      warnUnreachable(`${master} cannot reach the repository, so it gets the release from ${node}.`);
      const { commit } = result;
      const copyAction = { ...fetch, commit, from: node };
      await operation.prepare(master, `fetch ${codeOf(commit)} from ${node}`, copyAction);
      return result;
    } finally {
      // Also clean up after a failure: the fetch may have succeeded there after the connection was
      // lost.
      await operation.forget(node, title, fetch);
    }
  }
  if (!input.allowLocalCopy || !fetch.ran) throw repositoryUnreachableError(failures);
  warnUnreachable(
    `No live node can reach the repository, so ${master} runs the release that it already has.`,
  );
  const { commit, release } = fetch.ran;
  const copyAction = { ...fetch, commit, from: master, release };
  await operation.prepare(master, `use the local copy of ${codeOf(commit)}`, copyAction);
  return { commit, takenFrom: master };
}

/**
 * Returns the latest release of a commit and the live nodes that may have it, nearest first.
 * Returns undefined if the app has no release of that commit.
 */
export function findReleaseOfCommit(
  root: string,
  options: {
    existing: ExistingRecord | undefined;
    releases: readonly PastRelease[];
    commit: string | undefined;
    master: string;
    live: readonly string[];
  },
): FetchAction['ran'] {
  const { existing, releases, commit, master, live } = options;
  if (!existing || !commit) return undefined;
  const { name, record } = existing;
  const found = [...releases.map((past) => past.record), record].findLast((each) => each.commit === commit);
  if (!found) return undefined;
  const nodes = new Set([master, record.master, record.slave ?? '', ...additionalNodes(record)]);
  const release = basename(deployDirectory(root, name, found));
  return { commit, release, nodes: [...nodes].filter((node) => live.includes(node)) };
}

/** Returns the live nodes, starting with those that are most likely to reach the repository. */
export function nodesInFetchOrder(
  coordinator: string,
  existing: ExistingRecord | undefined,
  slave: string,
  live: readonly string[],
): string[] {
  const first = [coordinator, existing?.record.master ?? '', slave].filter((node) => live.includes(node));
  return [...new Set([...first, ...live])];
}

/** Combines the failures into one error. Nodes with the same message are listed together. */
function repositoryUnreachableError(failures: readonly FetchFailure[]): CoveyError {
  const [first] = failures;
  if (first && failures.length === 1) return first.error;
  const failuresByMessage = Map.groupBy(failures, ({ error }) => error.message);
  const reasons = [...failuresByMessage].map(
    ([message, all]) => `${all.map(({ node }) => node).join(', ')}: ${message}`,
  );
  return new CoveyError('unavailable', `No live node can reach the repository. ${reasons.join('\n')}`, {
    cause: first?.error,
    ...(first?.error.hint === undefined ? {} : { hint: first.error.hint }),
  });
}
