import { needsOf } from '../../app/definition/balanced.ts';
import { projectOf } from '../../app/identity.ts';
import { deployFolder } from '../../app/record.ts';
import { idsOf } from '../../app/releases.ts';
import { loadRecord } from '../../cluster/records.ts';
import { pastFrom, releasesOrNew } from '../../cluster/releases.ts';
import { buildResult } from '../../engine/actions/images.ts';
import { operateByItself } from '../../engine/operations/operation.ts';
import { prepareByItself, type StepHere } from '../../engine/operations/prepare-by-itself.ts';
import { sealOf, titleOfTaking } from '../../engine/planner/release-steps.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import type { Deps } from '../deps.ts';
import { ifHeard } from '../status/happen.ts';
import { lacksMembers } from '../status/services.ts';
import { lookUpArchitecture } from './deploy/architectures.ts';

/**
 * Brings the services of an app that this node has besides its master to the release that is
 * recorded: it was away when that came, or was the master then. Where it has to make them anew, or
 * cannot, the other nodes answer for it. Does nothing where the record wants nothing of this node.
 * Errors: `locked` while an operation works on the app, `cancelled` where one has begun meanwhile;
 * those of the steps, and then it is tried again.
 */
export async function followRelease(deps: Deps, app: string, signal: AbortSignal): Promise<void> {
  const { node, kv, memory } = deps;
  const wanted = await wantedHere(deps, app, signal);
  const services = [...(wanted?.needs.runs ?? [])];
  if (wanted === undefined || services.length === 0) return;
  const { index, here, keep, past, needs, record } = wanted;
  const ready = (step: StepHere) => obtain(deps, step, wanted, { services }, signal);
  // A slave may be taking all of the release, which seals the folder: an operation ends that.
  const isSlave = needs.images === 'all';
  const failure = isSlave ? undefined : await whyNot(deps, wanted, ready, signal);
  await operateByItself(deps, { app, kind: 'follow', signal }, async (operation) => {
    await assertSame(kv, app, index, operation.signal);
    const step: StepHere = (title, action) => operation.prepare(node, title, action);
    const balance = { kind: 'balance', name: app, project: here.project, record: '', index } as const;
    const out = () => step('route requests to the other nodes', { ...balance, in: false });
    try {
      if (failure) throw failure;
      if (isSlave) await ready(step);
    } catch (thrown) {
      // It may be long until it can, and what runs here is no release that visitors should get.
      if (!operation.signal.aborted) await out().catch(() => undefined); // why it cannot says more
      throw thrown;
    }
    await out();
    await step(`start ${services.join(', ')}`, { kind: 'start', ...here, newVolumes: [], services });
    // After all nodes were off the members wait for each other, and the next one for this lock.
    const isAlone =
      record.balanced?.quorum !== undefined &&
      lacksMembers(
        { name: app, record, index },
        ifHeard(() => memory.nodes()),
      );
    if (!isAlone) await step('wait until the containers are healthy', { kind: 'health', ...here, sites: [] });
    await step('clean up the previous release', {
      kind: 'clear',
      ...here,
      name: app,
      everything: false,
      volumes: [],
      leftTo: '',
      past,
    });
    await step('route requests to this node again', { ...balance, in: true });
    await letGo(step, wanted, keep);
  });
}

/** Gets the release ready before the lock is taken. Why that failed, unless it gives way. */
async function whyNot(
  deps: Deps,
  { app, index }: Wanted,
  ready: (step: StepHere) => Promise<unknown>,
  signal: AbortSignal,
): Promise<CoveyError | undefined> {
  try {
    await prepareByItself(deps, app, signal, async (step) => {
      await assertSame(deps.kv, app, index, signal);
      await ready(step);
    });
    return undefined;
  } catch (thrown) {
    const failure = asCoveyError(thrown);
    if (signal.aborted || ['locked', 'cancelled'].includes(failure.code)) throw failure;
    return failure;
  }
}

/**
 * Takes the recorded release to this node, its slave, which was away when that came or has lost it:
 * then it can take over without master, git and registry. Gives the folder; undefined where the
 * record wants none here. Errors: as `followRelease`.
 */
export async function standBy(deps: Deps, app: string, signal: AbortSignal): Promise<string | undefined> {
  return prepareByItself(deps, app, signal, async (step) => {
    const wanted = await wantedHere(deps, app, signal);
    if (wanted?.needs.images !== 'all') return undefined;
    // What it made by itself would not be what ran; without certificates there is no other way.
    const made = await obtain(deps, step, wanted, { giverOnly: !deps.insecure }, signal);
    await letGo(step, wanted, [...wanted.keep, ...made]);
    return wanted.here.folder;
  });
}

/**
 * Returns the CPU architecture of the node that runs an app's recorded release, for a node that
 * needs its images. Returns undefined if it is unknown, or while Consul is unavailable.
 */
export async function releaseArchitecture(
  deps: Deps,
  app: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const wanted = await wantedHere(deps, app, signal);
    return wanted && (await masterArchitecture(deps, wanted, signal));
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'unavailable') return undefined;
    throw thrown;
  }
}

async function masterArchitecture({ peer }: Deps, { record, images }: Wanted, signal: AbortSignal) {
  return images?.architecture ?? (await lookUpArchitecture(peer, record.master, signal));
}

type Wanted = NonNullable<Awaited<ReturnType<typeof wantedHere>>>;

/** What the record wants of this node, and what is known of that. */
async function wantedHere({ node, kv, logger, deployRoot }: Deps, app: string, signal: AbortSignal) {
  const existing = await loadRecord(kv, app, signal);
  const needs = existing && needsOf(node, existing.record);
  if (!needs) return undefined;
  const { record, index } = existing;
  const warn = (warning: Problem) => logger.warn({ app }, problemText(warning));
  const releases = await releasesOrNew(kv, app, { signal, warn });
  return {
    app,
    index,
    record,
    needs,
    here: { folder: deployFolder(deployRoot, app, record), project: projectOf(app) },
    /** Undefined: nothing is known of them. */
    images: releases.find((each) => each.record.deploy_id === record.deploy_id)?.images,
    /** The ids of the images of all releases. */
    keep: releases.flatMap((each) => idsOf(each.images)),
    /** The folders of releases that one may go back to; null: it is not known which. */
    past: pastFrom(app, record, releases),
  };
}

/** Takes folder and images of the release from its master. Gives the ids of the images. */
async function obtain(
  deps: Deps,
  step: StepHere,
  wanted: Wanted,
  which: { services: string[] } | { giverOnly: boolean },
  signal: AbortSignal,
): Promise<string[]> {
  const { record, here, images } = wanted;
  const { repo_url: repo, branch, commit = '', master, trial } = record;
  const hosts = trial?.hosts;
  const fetch = { kind: 'fetch', ...here, repo, branch, commit, from: master, hosts } as const;
  await step(`fetch the release from ${master}`, fetch);
  const sourceArchitecture = await masterArchitecture(deps, wanted, signal);
  const made = await step(titleOfTaking({ record, insecure: deps.insecure }), {
    kind: 'build',
    ...here,
    images: {},
    giver: master,
    ...which,
    ...sealOf(record),
    reuse: { ...images?.ids },
    ids: { ...images?.services },
    ...(sourceArchitecture && { sourceArchitecture }),
  });
  return Object.values(buildResult.safeParse(made).data?.services ?? {});
}

/** Without any release it is not known which images are needed. */
async function letGo(step: StepHere, { here, keep: known }: Wanted, keep: string[]): Promise<void> {
  if (known.length === 0) return;
  await step('remove unused images', { kind: 'prune', project: here.project, keep });
}

/** Errors: `cancelled` where the record is another one by now. */
async function assertSame(kv: Deps['kv'], app: string, index: number, signal: AbortSignal): Promise<void> {
  if ((await loadRecord(kv, app, signal))?.index === index) return;
  throw new CoveyError('cancelled', `Cancelled: the record of ${app} has changed in the meantime.`);
}
