import { readdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClusterContext } from '../../../cluster/context.ts';
import { COPY_PROJECT } from '../../../docker/compose/isolated-copy.ts';
import type { Engine } from '../../../docker/engine.ts';
import { formatSize } from '../../../lib/bytes.ts';
import { formatDuration, MINUTE_MS } from '../../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { ifExists } from '../../../lib/files.ts';
import { pollFor } from '../../../lib/retry.ts';
import { sleep } from '../../../lib/sleep.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { diskUsageOf } from '../../tenants/index.ts';
import type { CopySource } from './copy.ts';

/** The fraction of the volume store that stays free for the apps. */
const RESERVED_FRACTION = 0.1;

/** A health check can ask for days, during which the node would run no other copy. */
const TENANT_TIMEOUT_MS = 30 * MINUTE_MS;

/** A measurement reads every directory of the volumes, so the pause after it grows with its time. */
const MIN_PAUSE_MS = 1_000;
const PAUSE_FACTOR = 10;

export interface CopyLimitDeps extends Pick<ClusterContext, 'node' | 'logger'> {
  store: Pick<VolumeStore, 'root'>;
  engine: Engine;
}

interface CopyDirectories {
  /** Has the copy's replicated volumes. */
  volumesDir: string;
  /** Has a workspace for each copy of a link's target, named after its project. */
  linkedDir: string;
}

/** Errors: `refused` if storing `needed` bytes would leave too little space for the apps. */
export async function assertSpaceForCopy(
  { node, store }: CopyLimitDeps,
  { term }: CopySource,
  needed: number,
): Promise<void> {
  const { bavail, blocks, bsize } = await statfs(store.root);
  if (bavail * bsize - needed >= RESERVED_FRACTION * blocks * bsize) return;
  const free = formatSize(bavail * bsize);
  throw new CoveyError(
    'refused',
    `${node} does not have enough space for a ${term}${needed > 0 ? ` of ${formatSize(needed)}` : ''}: ` +
      `${free} are free, and 10% of the disk is reserved for apps.`,
    { hint: 'Free up space in the volume store, or enlarge it. See docs/guides/disk-space.md.' },
  );
}

/**
 * Watches the running copy. Resolves to the error for the first limit that it exceeds, or to
 * undefined when the signal aborts.
 */
export async function watchCopyLimits(
  deps: CopyLimitDeps,
  source: CopySource,
  directories: CopyDirectories,
  signal: AbortSignal,
): Promise<CoveyError | undefined> {
  const startedAt = performance.now();
  let pauseMs = MIN_PAUSE_MS;
  async function findViolation(): Promise<CoveyError | undefined> {
    const checkedAt = performance.now();
    try {
      await assertSpaceForCopy(deps, source, 0);
      await assertTenantLimits(deps, source, { ...directories, elapsedMs: checkedAt - startedAt }, signal);
    } catch (thrown) {
      if (signal.aborted) return undefined;
      const error = asCoveyError(thrown);
      if (error.code === 'refused') return error;
      deps.logger.warn({ app: source.app }, `Cannot measure a ${source.term}: ${error.message}`);
    }
    pauseMs = Math.max(MIN_PAUSE_MS, PAUSE_FACTOR * (performance.now() - checkedAt));
    return undefined;
  }
  await sleep(MIN_PAUSE_MS, signal);
  return signal.aborted ? undefined : await pollFor(findViolation, { intervalMs: () => pauseMs }, signal);
}

async function assertTenantLimits(
  { engine }: CopyLimitDeps,
  { app, term, tenant }: CopySource,
  { volumesDir, linkedDir, elapsedMs }: CopyDirectories & { elapsedMs: number },
  signal: AbortSignal,
): Promise<void> {
  if (!tenant) return;
  const refusal = (reason: string, hint: string) =>
    new CoveyError('refused', `The ${term} of ${app} was stopped, because ${reason}.`, { hint });
  if (elapsedMs > TENANT_TIMEOUT_MS)
    throw refusal(
      `a tenant's copy may run for ${formatDuration(TENANT_TIMEOUT_MS)} at most`,
      'Check why the app takes so long to start.',
    );
  const { disk } = tenant.limits;
  if (disk === undefined) return;
  const linked = (await ifExists(readdir(linkedDir))) ?? [];
  let used = 0;
  for (const project of [COPY_PROJECT, ...linked]) {
    const containers = await engine.containers({ project, signal });
    const mounted = containers.flatMap(({ mounts }) =>
      mounts.flatMap(({ volume, source }) => (volume ? [source] : [])),
    );
    const volumes = project === COPY_PROJECT ? volumesDir : join(linkedDir, project, 'volumes');
    used += await diskUsageOf([volumes, ...new Set(mounted)], signal);
    used += await engine.writtenBytes(project, { signal });
  }
  if (used > disk)
    throw refusal(
      `its ${formatSize(used)} exceed the disk limit of ${tenant.name}`,
      `Free up space in the app, or have an admin raise the limit with \`covey user set ${tenant.name} --disk SIZE\`.`,
    );
}
