import { releaseNeedsOf } from '../../app/definition/balanced.ts';
import { projectOf } from '../../app/identity.ts';
import { deployDirectory } from '../../app/record.ts';
import { releaseImageIds } from '../../app/releases.ts';
import { isBalancingSuspended, onlyRunningField, runningServicesOf } from '../../app/stopped.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import { loadRecord } from '../../cluster/records.ts';
import { loadReleasesOrEmpty, rollbackDirectoriesOf } from '../../cluster/releases.ts';
import { lacksQuorum as lacksMembers } from '../../cluster/services.ts';
import { buildResult } from '../../engine/actions/images.ts';
import type { EngineContext } from '../../engine/context.ts';
import { type LocalStepRunner, prepareInBackground } from '../../engine/operations/background-preparation.ts';
import { runAutomaticOperation } from '../../engine/operations/operation.ts';
import { imageTransferTitle } from '../../engine/planner/release-steps.ts';
import { releaseCopyActions } from '../../engine/planner/replica.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import { lookUpArchitecture } from './deploy/architectures.ts';

/**
 * Updates the services that this node runs as an additional node of an app to the recorded release.
 * The node missed that release because it was down, or because it was the master at the time. While
 * it recreates the services, or if it cannot, the other nodes serve its requests. Does nothing if
 * the record assigns no services to this node. Stopped services only get their containers.
 * Errors: `locked` during another operation on the app, `cancelled` if one has started meanwhile,
 * and those of the steps. The caller retries.
 */
export async function catchUpServices(deps: EngineContext, app: string, signal: AbortSignal): Promise<void> {
  const { node, kv, memory } = deps;
  const assignment = await loadAssignment(deps, app, signal);
  const services = [...(assignment?.needs.runs ?? [])];
  if (assignment === undefined || services.length === 0) return;
  const { index, here, keep, past, needs, record } = assignment;
  const prepare = (step: LocalStepRunner) => fetchFromMaster(deps, step, assignment, { services }, signal);
  // A slave prepares under the lock. It may be fetching the complete release in the background,
  // which pins the directory, and starting an operation cancels that fetch.
  const isSlave = needs.images === 'all';
  const failure = isSlave ? undefined : await tryPrepareWithoutLock(deps, assignment, prepare, signal);
  await runAutomaticOperation(deps, { app, kind: 'follow', signal }, async (operation) => {
    await assertRecordUnchanged(kv, app, index, operation.signal);
    const step: LocalStepRunner = (title, action) => operation.prepare(node, title, action);
    const balance = { kind: 'balance', name: app, project: here.project, record: '', index } as const;
    // This node gets no requests while one of its services is stopped.
    const isServing = !isBalancingSuspended(record);
    const routeToOtherNodes = async () => {
      if (isServing) await step('route requests to the other nodes', { ...balance, in: false });
    };
    const only = onlyRunningField(record, services);
    try {
      if (failure) throw failure;
      if (isSlave) await prepare(step);
    } catch (thrown) {
      // A successful retry may be far off, and clients must not get the outdated release that runs
      // here.
      if (!operation.signal.aborted) await routeToOtherNodes().catch(() => undefined); // the original error is more useful
      throw thrown;
    }
    await routeToOtherNodes();
    await step(`start ${services.join(', ')}`, { kind: 'start', ...here, newVolumes: [], services, ...only });
    // After all nodes were down, quorum members wait for each other. Waiting for health here would
    // hold the lock that the next member needs in order to start.
    const lacksQuorum =
      record.balanced?.quorum !== undefined &&
      lacksMembers(
        { name: app, record, index },
        ifAvailable(() => memory.nodes()),
      );
    if (!lacksQuorum && runningServicesOf(record, services).length > 0)
      await step('wait until the containers are healthy', { kind: 'health', ...here, sites: [], ...only });
    await step('clean up the previous release', {
      kind: 'clear',
      ...here,
      name: app,
      everything: false,
      volumes: [],
      leftTo: '',
      past,
    });
    if (isServing) await step('route requests to this node again', { ...balance, in: true });
    await pruneImages(step, assignment, keep);
  });
}

/**
 * Prepares the release before the lock is acquired. Returns the error if that fails. Throws instead
 * if it was aborted or has to yield to another operation.
 */
async function tryPrepareWithoutLock(
  deps: EngineContext,
  { app, index }: Assignment,
  prepare: (step: LocalStepRunner) => Promise<unknown>,
  signal: AbortSignal,
): Promise<CoveyError | undefined> {
  try {
    await prepareInBackground(deps, app, signal, async (step) => {
      await assertRecordUnchanged(deps.kv, app, index, signal);
      await prepare(step);
    });
    return undefined;
  } catch (thrown) {
    const failure = asCoveyError(thrown);
    if (signal.aborted || ['locked', 'cancelled'].includes(failure.code)) throw failure;
    return failure;
  }
}

/**
 * Fetches the recorded release onto this node, the app's slave, which has missed or lost it. The
 * slave can then take over without the master, git or a registry. Returns the release's directory,
 * or undefined if this node is not the slave. Errors: as for `catchUpServices`.
 */
export async function syncSlaveRelease(
  deps: EngineContext,
  app: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  return prepareInBackground(deps, app, signal, async (step) => {
    const assignment = await loadAssignment(deps, app, signal);
    if (assignment?.needs.images !== 'all') return undefined;
    // Images built here would differ from those that ran. Without certificates, nodes cannot
    // exchange images, so building is the only way.
    const imageIds = await fetchFromMaster(deps, step, assignment, { giverOnly: !deps.insecure }, signal);
    await pruneImages(step, assignment, [...assignment.keep, ...imageIds]);
    return assignment.here.folder;
  });
}

/**
 * Returns the CPU architecture of the node that runs an app's recorded release, for a node that
 * needs its images. Returns undefined if it is unknown, or while Consul is unavailable.
 */
export async function releaseArchitecture(
  deps: EngineContext,
  app: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const assignment = await loadAssignment(deps, app, signal);
    return assignment && (await masterArchitecture(deps, assignment, signal));
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'unavailable') return undefined;
    throw thrown;
  }
}

async function masterArchitecture(
  { peer }: EngineContext,
  { record, images }: Assignment,
  signal: AbortSignal,
) {
  return images?.architecture ?? (await lookUpArchitecture(peer, record.master, signal));
}

type Assignment = NonNullable<Awaited<ReturnType<typeof loadAssignment>>>;

/** Returns what the app's record requires of this node, or undefined if it requires nothing. */
async function loadAssignment(
  { node, kv, logger, deployRoot }: EngineContext,
  app: string,
  signal: AbortSignal,
) {
  const existing = await loadRecord(kv, app, signal);
  const needs = existing && releaseNeedsOf(node, existing.record);
  if (!needs) return undefined;
  const { record, index } = existing;
  const warn = (warning: Problem) => logger.warn({ app }, problemText(warning));
  const releases = await loadReleasesOrEmpty(kv, app, { signal, warn });
  return {
    app,
    index,
    record,
    needs,
    here: { folder: deployDirectory(deployRoot, app, record), project: projectOf(app) },
    /** The images of the recorded release, or undefined if they are unknown. */
    images: releases.find((each) => each.record.deploy_id === record.deploy_id)?.images,
    /** The image IDs of all releases. */
    keep: releases.flatMap((each) => releaseImageIds(each.images)),
    /**
     * The directories of the releases that a rollback can return to, or null if they are unknown.
     */
    past: rollbackDirectoriesOf(app, record, releases),
  };
}

/** Fetches the release's directory and images from the master. Returns the image IDs. */
async function fetchFromMaster(
  deps: EngineContext,
  step: LocalStepRunner,
  assignment: Assignment,
  buildOptions: { services: string[] } | { giverOnly: boolean },
  signal: AbortSignal,
): Promise<string[]> {
  const { app: name, record, images } = assignment;
  const { fetch, build } = releaseCopyActions(deps.deployRoot, { name, record }, images);
  await step(`fetch the release from ${record.master}`, fetch);
  const sourceArchitecture = await masterArchitecture(deps, assignment, signal);
  const result = await step(imageTransferTitle({ record, insecure: deps.insecure }), {
    ...build,
    ...buildOptions,
    ...(sourceArchitecture && { sourceArchitecture }),
  });
  return Object.values(buildResult.safeParse(result).data?.services ?? {});
}

/**
 * Removes all images except `keep`. Does nothing if no stored release lists any image, because the
 * needed images are then unknown.
 */
async function pruneImages(
  step: LocalStepRunner,
  { here, keep: releaseImages }: Assignment,
  keep: string[],
): Promise<void> {
  if (releaseImages.length === 0) return;
  await step('remove unused images', { kind: 'prune', project: here.project, keep });
}

/** Errors: `cancelled` if the app's record has changed since `index`. */
async function assertRecordUnchanged(
  kv: EngineContext['kv'],
  app: string,
  index: number,
  signal: AbortSignal,
): Promise<void> {
  if ((await loadRecord(kv, app, signal))?.index === index) return;
  throw new CoveyError('cancelled', `Cancelled: the record of ${app} has changed in the meantime.`);
}
