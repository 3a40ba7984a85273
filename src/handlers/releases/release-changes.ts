import type { PastRelease } from '../../app/releases.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { loadReleases } from '../../cluster/releases.ts';
import type { CommitsReply } from '../../generated/covey/v1/CommitsReply.ts';
import { compareCommits } from '../../git/compare.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { ReleaseDeps } from './send-release.ts';
import { settingChangesBetween } from './setting-changes.ts';

/** Describes how each release of an app differs from the previous one. */
export function releaseChangesHandler(
  deps: Pick<ClusterContext, 'kv' | 'peer'>,
): RpcHandlers['Cluster']['ReleaseChanges'] {
  return async ({ app: name, deployId }, { signal }) => {
    const { name: app, record } = findApp(await loadRecords(deps.kv, signal), name);
    const all = await loadReleases(deps.kv, app, signal);
    const pairs = all
      .map((release, at) => ({ release, previous: all[at - 1] }))
      .filter(({ release }) => deployId === '' || release.record.deploy_id === deployId);
    if (deployId !== '' && pairs.length === 0)
      throw new CoveyError('not-found', `${app} has no release ${JSON.stringify(deployId)}.`, {
        hint: `Run \`covey app releases ${app}\` to list the releases.`,
      });
    const involved = pairs.flatMap(({ previous, release }) => (previous ? [previous, release] : [release]));
    const request = { app, withPatch: deployId !== '', master: record.master };
    const { subjects, ...code } = await readCommits(deps, request, involved, signal);
    const releases = pairs.map(({ release, previous }) => ({
      deployId: release.record.deploy_id ?? '',
      subject: subjects[release.record.commit ?? ''] ?? '',
      previousCommit: previous?.record.commit ?? '',
      settings: previous ? settingChangesBetween(previous, release) : [],
    }));
    return { releases, ...code };
  };
}

/**
 * Reads the commits of releases from the app's master. If the master does not have all of them, the
 * nodes that ran the releases are queried too.
 */
async function readCommits(
  { peer }: Pick<ClusterContext, 'peer'>,
  { master, ...request }: { app: string; withPatch: boolean; master: string },
  releases: readonly PastRelease[],
  signal: AbortSignal,
): Promise<CommitsReply & { subjects: Record<string, string>; problem?: string }> {
  const commits = [...new Set(releases.flatMap(({ record }) => record.commit ?? []))];
  const subjects: Record<string, string> = {};
  let problem = 'No node has the code of all these releases.';
  for (const node of new Set([master, ...releases.map(({ record }) => record.master).toReversed()])) {
    try {
      const reply = await peer(node).Commits({ ...request, commits }, { signal });
      Object.assign(subjects, reply.subjects);
      // A patch needs both commits on one node.
      const found = request.withPatch ? reply.subjects : subjects;
      if (commits.every((commit) => commit in found)) return { ...reply, subjects };
    } catch (thrown) {
      signal.throwIfAborted();
      problem = `${node}: ${asCoveyError(thrown).message}`;
    }
  }
  return { subjects, problem };
}

/** Reads commits from the current and the archived releases of an app on this node. */
export function commitsHandler({
  deployments,
  putAway,
}: Omit<ReleaseDeps, 'pack'>): RpcHandlers['Peer']['Commits'] {
  return async ({ app, ...request }, { signal }) =>
    compareCommits([...(await deployments(app)), ...(await putAway(app))], request, signal);
}
