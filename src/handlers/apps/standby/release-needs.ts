import { CLUSTER_NETWORK } from '../../../access/people.ts';
import { type HostNeeds, hostNeedsOf } from '../../../app/definition/host-needs.ts';
import { neededPathsOf } from '../../../app/definition/needed-paths.ts';
import { projectOf } from '../../../app/identity.ts';
import { deployDirectory, type NamedRecord } from '../../../app/record.ts';
import type { ClusterView } from '../../../cluster/view.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { isPinnedRelease } from '../../../docker/compose/release-files.ts';

/** Returns the needs of an app's running release, or undefined if that release is not on this node. */
export type ReadReleaseNeeds = (app: NamedRecord, signal: AbortSignal) => Promise<HostNeeds | undefined>;

/** Reads the same model as a failover. A pinned release never changes, so it is read only once. */
export function createReleaseNeedsReader(
  deployRoot: string,
  compose: Pick<Compose, 'config'>,
  view: () => ClusterView | undefined,
): ReadReleaseNeeds {
  const cache = new Map<string, { releaseDir: string; needs: HostNeeds }>();
  return async ({ name, record }, signal) => {
    const releaseDir = deployDirectory(deployRoot, name, record);
    const cached = cache.get(name);
    if (cached?.releaseDir === releaseDir) return cached.needs;
    if (!(await isPinnedRelease(releaseDir))) return undefined;
    const project = projectOf(name);
    const config = await compose.config(releaseDir, project, { signal });
    const paths = neededPathsOf(config, { project, releaseDir });
    const needs = { ...hostNeedsOf(config, project, CLUSTER_NETWORK), paths };
    const existing = new Set(view()?.apps.map((app) => app.name));
    for (const app of cache.keys()) if (!existing.has(app)) cache.delete(app);
    cache.set(name, { releaseDir, needs });
    return needs;
  };
}
