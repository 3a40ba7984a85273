import { randomUUID } from 'node:crypto';
import { projectOf } from '../../app/identity.ts';
import { loadRecord } from '../../cluster/records.ts';
import { loadReleases } from '../../cluster/releases.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Engine } from '../../docker/engine.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import { isInMaintenance } from '../../engine/operations/maintenance.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { DEPLOY_REQUEST_DEFAULTS } from '../../workflows/deploy-request.ts';
import { type AuthenticateDelegator, automaticCallerFor } from '../access/index.ts';
import { DISRUPTIVE_STEP_ID, isStoppedByUser, TRANSIENT_DEPLOY_ERRORS } from '../follow/index.ts';
import type { CheckLocalImages } from './outdated-handlers.ts';

/** The timeout is generous, because no user is waiting for the result. */
const REGISTRY_TIMEOUT_MS = 5 * 60_000;

/** Docker reports a failed pull only as text. These texts blame the registry, not the image. */
const REGISTRY_FAILURE =
  /toomanyrequests|too many requests|unauthorized|access denied|no basic auth|forbidden|bad gateway|service unavailable|gateway time-?out|internal server error|dial tcp|i\/o timeout|handshake timeout|deadline exceeded|connection reset|unexpected EOF/i;

/**
 * Deploys an app's newer images, unless they are the ones in `tried`, which failed to start before.
 * Returns the failure, if any: `tried` names the images that failed to start, and `disrupted` means
 * that the app was interrupted. A failure with neither is retried before the next scheduled time.
 */
export type RunScheduledUpdate = (
  app: string,
  tried: string | undefined,
  signal: AbortSignal,
) => Promise<{ error: string; tried?: string; disrupted?: boolean } | undefined>;

/** The operations that change the release. Moves are excluded by comparing the masters. */
const RELEASE_OPERATIONS = ['deploy', 'update', 'rollback'];

/**
 * Returns true if the last release change was a rollback, and earlier releases had all of these
 * images. The update then waits for newer ones.
 */
async function wereRolledBack(
  kv: Pick<Kv, 'get'>,
  app: string,
  images: readonly string[],
  signal: AbortSignal,
): Promise<boolean> {
  const last = (await loadHistory(kv, app, signal))?.findLast(
    ({ operation, outcome, from, to }) =>
      RELEASE_OPERATIONS.includes(operation) && outcome === 'done' && from?.master === to?.master,
  );
  if (last?.operation !== 'rollback') return false;
  const origins = (await loadReleases(kv, app, signal)).flatMap(({ images: releaseImages }) =>
    Object.values(releaseImages.origins ?? {}),
  );
  const earlierImages = new Set(origins.flatMap(Object.entries).map(([name, digest]) => `${name}@${digest}`));
  return images.every((image) => earlierImages.has(image));
}

/**
 * Returns a function that deploys an app's newer images, for apps whose compose file schedules
 * updates. It runs as the user who last deployed the app, and never starts an app that a user has
 * stopped.
 */
export function createScheduledUpdate(deps: {
  kv: Kv;
  engine: Pick<Engine, 'containers'>;
  outdated: CheckLocalImages;
  authenticateDelegator: AuthenticateDelegator;
  /** The handler behind the authorization guard. */
  deploy: RpcHandlers['Cluster']['Deploy'];
  logger: Logger;
}): RunScheduledUpdate {
  const { kv, engine, outdated, authenticateDelegator, deploy, logger } = deps;
  return async (app, tried, signal) => {
    const record = (await loadRecord(kv, app, signal))?.record;
    const deployedBy = record?.deployed_by;
    // Without a recorded user, there are no permissions to deploy with.
    if (!record || !deployedBy || (await isInMaintenance(kv, app, signal))) return undefined;
    if (isStoppedByUser(record, await engine.containers({ project: projectOf(app), signal })))
      return undefined;
    let newer: string | undefined;
    let disrupted = false;
    try {
      const images = await outdated({ app, now: false, withinMs: REGISTRY_TIMEOUT_MS }, signal);
      const all = images.flatMap((each) => (each.outdated ? [`${each.image}@${each.newest}`] : []));
      const unchecked = images.filter(({ image, newest }) => image !== '' && newest === '');
      // An update pulls all images, so it would fail at the same registry.
      if (unchecked.length > 0) {
        const reasons = new Set(unchecked.map(({ image, error }) => `${image}: ${error}`));
        throw new CoveyError('unavailable', joinSentences(['Cannot check for newer images.', ...reasons]));
      }
      newer = all.join(' ');
      if (newer === '' || (await wereRolledBack(kv, app, all, signal))) return undefined;
      if (newer === tried)
        throw new CoveyError('failed', 'The newest images failed to start earlier. Waiting for newer ones.');
      const caller = automaticCallerFor(authenticateDelegator, deployedBy, record, 'update');
      const { repo_url: repo, branch } = record;
      const request = { repo, branch, sameCommit: true, newestImages: true, requestId: randomUUID() };
      logger.info({ app, images: newer }, 'Deploying newer images of the app');
      for await (const { step, warning } of deploy(
        { ...DEPLOY_REQUEST_DEFAULTS, ...request },
        { signal, caller },
      )) {
        disrupted ||= DISRUPTIVE_STEP_ID.test(step?.id ?? '');
        if (warning) logger.warn({ app }, warning);
      }
      return undefined;
    } catch (thrown) {
      signal.throwIfAborted();
      const { code, message } = asCoveyError(thrown);
      const error = `update: ${singleLine(message, { maxLength: 200 })}`;
      const isTransient =
        TRANSIENT_DEPLOY_ERRORS.has(code) ||
        (!disrupted && (code === 'locked' || code === 'denied' || REGISTRY_FAILURE.test(message)));
      if (newer && !isTransient) return { error, tried: newer };
      return disrupted ? { error, disrupted } : { error };
    }
  };
}
