import { randomUUID } from 'node:crypto';
import type { FailedImages } from '../../app/cron-runs.ts';
import { projectOf } from '../../app/identity.ts';
import { updateScheduleOf } from '../../app/update-schedule.ts';
import { loadRecord } from '../../cluster/records.ts';
import { loadReleases } from '../../cluster/releases.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Engine } from '../../docker/engine.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import { isInMaintenance } from '../../engine/operations/maintenance.ts';
import type { AppImage } from '../../generated/covey/v1/AppImage.ts';
import type { DeployRequest__Output as DeployRequest } from '../../generated/covey/v1/DeployRequest.ts';
import { asCoveyError, type CoveyError, type ErrorCode } from '../../lib/errors.ts';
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

/** Docker Hub denies access to a repository that does not exist. */
const UNKNOWN_IMAGE = /manifest unknown|name unknown|not found|denied/i;

/** The errors of a deploy that has not got as far as trying the images. */
const OBSTACLE_ERRORS: readonly ErrorCode[] = ['locked', 'denied', 'conflict', 'cancelled'];

/** The length limit for the cause of a failure, which notifications show with a container's last output. */
const MAX_ERROR_CHARS = 800;

/** A failure without `tried`, `disrupted` or `isLasting` is retried before the next scheduled time. */
interface UpdateFailure extends FailedImages {
  error: string;
  /** The app was interrupted. */
  disrupted?: boolean;
  /** An image is in no registry. Retries would only update the others outside the schedule. */
  isLasting?: boolean;
}

/**
 * Deploys an app's newer images, unless they are the ones that have failed before, and returns the
 * failure, if any. With `onlyChecks`, it deploys nothing, and returns the earlier failure if it still applies.
 */
export type RunScheduledUpdate = (
  app: string,
  options: FailedImages & { onlyChecks?: boolean },
  signal: AbortSignal,
) => Promise<UpdateFailure | undefined>;

/** The progress of an update, which determines what a failure means. */
interface UpdateAttempt {
  /** The newer images as NAME@DIGEST, separated by spaces. */
  images?: string;
  isRehearsing?: boolean;
  disrupted?: boolean;
}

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

interface ScheduledUpdateDeps {
  kv: Kv;
  engine: Pick<Engine, 'containers'>;
  outdated: CheckLocalImages;
  authenticateDelegator: AuthenticateDelegator;
  /** The handler behind the authorization guard. */
  deploy: RpcHandlers['Cluster']['Deploy'];
  logger: Logger;
}

/** Returns the app with its schedule, or undefined if it must not be updated now. */
async function loadUpdatableApp({ kv, engine }: ScheduledUpdateDeps, app: string, signal: AbortSignal) {
  const record = (await loadRecord(kv, app, signal))?.record;
  const schedule = record && updateScheduleOf(record);
  // Without a recorded user, there are no permissions to deploy with.
  if (!record?.deployed_by || !schedule || (await isInMaintenance(kv, app, signal))) return undefined;
  if (isStoppedByUser(record, await engine.containers({ project: projectOf(app), signal }))) return undefined;
  return { record, schedule, deployedBy: record.deployed_by };
}

/** Returns the failure for the images that their registries have not reported, if there are any. */
function describeUncheckedImages(images: readonly AppImage[]): UpdateFailure | undefined {
  const unchecked = images.filter(({ image, newest }) => image !== '' && newest === '');
  if (unchecked.length === 0) return undefined;
  const reasons = new Set(unchecked.map(({ image, error }) => `${image}: ${error}`));
  const cause = joinSentences(['Cannot check for newer images.', ...reasons]);
  const error = `update: ${singleLine(cause, { maxLength: MAX_ERROR_CHARS })}`;
  const isLasting = unchecked.every((each) => each.running === '' || UNKNOWN_IMAGE.test(each.error ?? ''));
  if (!isLasting) return { error };
  const advice =
    "The app's other images are still updated. If a service's image is in no registry, give it `pull_policy: never`.";
  return { error: `${error} ${advice}`, isLasting };
}

/** Returns the images to deploy as NAME@DIGEST, and the failure for those that could not be checked. */
async function findNewerImages(
  { outdated }: ScheduledUpdateDeps,
  { app, now, hasMinAge }: { app: string; now: boolean; hasMinAge: boolean },
  signal: AbortSignal,
): Promise<{ images: string[]; skipped: UpdateFailure | undefined }> {
  const checked = await outdated({ app, now, withinMs: REGISTRY_TIMEOUT_MS, onlyPulled: true }, signal);
  const images = checked.flatMap((each) => {
    const digest = hasMinAge ? each.eligible : each.newest;
    return each.outdated && digest ? [`${each.image}@${digest}`] : [];
  });
  return { images, skipped: describeUncheckedImages(checked) };
}

/** Returns whether an error would recur with the same images, so that they are not tried again. */
function blamesImages(
  { code, reason, message }: CoveyError,
  { isRehearsing, disrupted }: UpdateAttempt,
): boolean {
  // Only a user can consent to a conversion.
  if (reason === 'database-conversion') return true;
  if (isRehearsing) return reason === 'rehearsal-failed';
  if (TRANSIENT_DEPLOY_ERRORS.has(code)) return false;
  return Boolean(disrupted) || !(OBSTACLE_ERRORS.includes(code) || REGISTRY_FAILURE.test(message));
}

function describeFailure(thrown: CoveyError, attempt: UpdateAttempt): UpdateFailure {
  const { images, isRehearsing, disrupted } = attempt;
  const cause = singleLine(thrown.message, { maxLength: MAX_ERROR_CHARS });
  if (images && blamesImages(thrown, attempt)) {
    const error = `update: ${cause}`;
    return { error, tried: images, triedError: error, ...(isRehearsing && { triedInRehearsal: true }) };
  }
  const error = `update: ${isRehearsing ? 'The newer images were not tested. ' : ''}${cause}`;
  return disrupted ? { error, disrupted } : { error };
}

/**
 * Returns a function that runs an app's scheduled update. It runs as the user who last deployed the
 * app, and never starts an app that a user has stopped.
 */
export function createScheduledUpdate(deps: ScheduledUpdateDeps): RunScheduledUpdate {
  const { kv, authenticateDelegator, deploy, logger } = deps;
  return async (app, { onlyChecks, ...failed }, signal) => {
    const found = await loadUpdatableApp(deps, app, signal);
    if (!found) return undefined;
    const { record, schedule, deployedBy } = found;
    const hasMinAge = schedule.minAgeMs > 0;
    const attempt: UpdateAttempt = {};

    /** Returns the ID of the rehearsal, if the call was one and has passed. */
    async function callDeploy(fields: Partial<DeployRequest>): Promise<string | undefined> {
      const caller = automaticCallerFor(authenticateDelegator, deployedBy, record, 'update');
      const source = { repo: record.repo_url, branch: record.branch, sameCommit: true, newestImages: true };
      const request = { ...DEPLOY_REQUEST_DEFAULTS, ...source, requestId: randomUUID(), ...fields };
      let rehearsalId: string | undefined;
      for await (const { step, warning, outcome } of deploy(request, { signal, caller })) {
        attempt.disrupted ||= !attempt.isRehearsing && DISRUPTIVE_STEP_ID.test(step?.id ?? '');
        rehearsalId ||= outcome?.rehearsal?.id;
        if (warning) logger.warn({ app }, warning);
      }
      return rehearsalId;
    }

    async function rehearseAndDeploy({ imageDigests }: Pick<DeployRequest, 'imageDigests'>): Promise<void> {
      attempt.isRehearsing = true;
      const rehearsalId = await callDeploy({ imageDigests, rehearsal: { images: {} }, planOnly: true });
      attempt.isRehearsing = false;
      // Nothing is rehearsed if the app is up to date by now. A user may also have stopped it meanwhile.
      if (rehearsalId && (await loadUpdatableApp(deps, app, signal)))
        await callDeploy({ rehearsalId, wait: true });
    }

    // Images that have only failed a rehearsal get their chance once rehearsals are turned off.
    const hasFailed = (images: readonly string[]) =>
      images.join(' ') === failed.tried && (schedule.rehearses || !failed.triedInRehearsal);
    try {
      let { images, skipped } = await findNewerImages(deps, { app, now: false, hasMinAge }, signal);
      if (images.length === 0 || (await wereRolledBack(kv, app, images, signal))) return skipped;
      // A pull by digest gets exactly the checked images, and leaves no untested one under the node's tag.
      const isByDigest = hasMinAge || schedule.rehearses || skipped !== undefined;
      // The publisher may have replaced an image since the cached check.
      if (isByDigest && !onlyChecks && !hasFailed(images))
        ({ images, skipped } = await findNewerImages(deps, { app, now: true, hasMinAge }, signal));
      if (hasFailed(images)) {
        const error =
          failed.triedError ?? 'update: The newest images failed to start earlier. Waiting for newer ones.';
        return { ...failed, error, triedError: error };
      }
      if (images.length === 0 || onlyChecks) return skipped;
      attempt.images = images.join(' ');
      logger.info({ app, images: attempt.images }, 'Deploying newer images of the app');
      const imageDigests = isByDigest ? images : [];
      await (schedule.rehearses ? rehearseAndDeploy : callDeploy)({ imageDigests });
      return skipped;
    } catch (thrown) {
      signal.throwIfAborted();
      return describeFailure(asCoveyError(thrown), attempt);
    }
  };
}
