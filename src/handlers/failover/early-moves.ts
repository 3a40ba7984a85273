// Moves the neighbors of an app that is about to fill the volume store. A move holds their requests, whereas
// a handover starts only after their writes have failed.
import { randomUUID } from 'node:crypto';
import type { ClusterContext } from '../../cluster/context.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { mapInParallel } from '../../lib/parallel.ts';
import { poll } from '../../lib/retry.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { DEPLOY_REQUEST_DEFAULTS } from '../../workflows/deploy-request.ts';
import { leasedRecordsOf } from './handover.ts';
import { handoverObstacleOf, isAffectedBy } from './handover-readiness.ts';

const CHECK_INTERVAL_MS = 2_000;
const PARALLEL_MOVES = 4;

/** A failed move has interrupted the app once, and the next one would probably fail too. */
const RETRY_AFTER_MS = 10 * 60_000;

export interface EarlyMoveDeps extends Pick<ClusterContext, 'node' | 'memory' | 'logger'> {
  imminentFiller(): string | undefined;
  deploy: RpcHandlers['Cluster']['Deploy'];
}

/** Moves only the apps that a full store would hand over anyway. Runs until the signal aborts. */
export async function runEarlyMoves(deps: EarlyMoveDeps, signal: AbortSignal): Promise<void> {
  const { node, memory, logger } = deps;
  const caller = { name: 'covey: volume store nearly full', role: 'peer', isAutomatic: true } as const;
  const fault = { part: 'space' } as const;
  const retryTimes = new Map<string, number>();

  async function move(name: string): Promise<void> {
    const filler = deps.imminentFiller();
    const app = leasedRecordsOf(node, memory).find((each) => each.name === name);
    if (!app || !filler || filler === name || performance.now() < (retryTimes.get(name) ?? 0)) return;
    if (!isAffectedBy(app, fault) || handoverObstacleOf(memory, app, fault) !== undefined) return;
    const { repo_url: repo, branch, slave } = app.record;
    if (slave === null) return;
    logger.warn(
      { app: name },
      `Moving the app to ${slave}, because ${filler} is about to fill the volume store`,
    );
    retryTimes.set(name, performance.now() + RETRY_AFTER_MS);
    const request = {
      ...DEPLOY_REQUEST_DEFAULTS,
      repo,
      branch,
      master: slave,
      slave: node,
      sameCommit: true,
    };
    try {
      for await (const { warning } of deps.deploy(
        { ...request, requestId: randomUUID() },
        { signal, caller },
      ))
        if (warning) logger.warn({ app: name }, warning);
      retryTimes.delete(name);
    } catch (thrown) {
      logger.error({ app: name }, `Cannot move the app to ${slave}: ${asCoveyError(thrown).message}`);
    }
  }

  async function moveAll(): Promise<void> {
    const apps = deps.imminentFiller() ? ifAvailable(() => leasedRecordsOf(node, memory)) : [];
    await mapInParallel(apps ?? [], PARALLEL_MOVES, ({ name }) => move(name));
  }

  const onError = ({ message }: Error) => logger.warn(`Cannot move apps off a nearly full store: ${message}`);
  await poll(moveAll, { intervalMs: CHECK_INTERVAL_MS, onError }, signal);
}
