import { randomUUID } from 'node:crypto';
import { createSight, withTexts } from '../../../access/sight.ts';
import {
  chosenNames,
  ownVolumes,
  sharedFolders,
  sparedVolumes,
  sparingOthers,
  volumesOfBoth,
} from '../../../app/claims.ts';
import { majorityWarnings, takeoverCaveats } from '../../../app/definition/schedules.ts';
import { parseApi } from '../../../app/follow.ts';
import type { Identity } from '../../../app/identity.ts';
import { type AppRecord, assertNoVolumeLost, deployFolder } from '../../../app/record.ts';
import { releaseSchema } from '../../../app/release.ts';
import type { PastRelease } from '../../../app/releases.ts';
import type { Trial } from '../../../app/trial.ts';
import { assertReadable, loadRecords, type Records } from '../../../cluster/records.ts';
import { committing, releasesOrNew } from '../../../cluster/releases.ts';
import type { ViewedApp } from '../../../cluster/view.ts';
import type { Member } from '../../../consul/members.ts';
import {
  claimant,
  claimsAnew,
  claimsOf,
  loadSwarm,
  newcomers,
  refuseClashes,
  refuseSwarmClashes,
} from '../../../engine/claims/clashes.ts';
import { refuseSplitHosts } from '../../../engine/claims/split-hosts.ts';
import type { Committed } from '../../../engine/operations/coordinate.ts';
import type { Operation } from '../../../engine/operations/operation.ts';
import { planDeploy } from '../../../engine/planner/deploy.ts';
import type { DeployInput, Existing } from '../../../engine/planner/deploy-input.ts';
import { warningProgress } from '../../../lib/warnings.ts';
import { seenApp, seenError } from '../../access/seen.ts';
import type { Deps } from '../../deps.ts';
import { locateImages } from '../../releases/releases.ts';
import { withChangedSecrets } from '../../secrets/changed.ts';
import { secretWarnings } from '../../secrets/unreceived.ts';
import { lookAt, lookAtFurther } from '../look.ts';
import { isMaintained } from '../maintenance.ts';
import { assertJudged, judgeAgain, ownerOf, ranOf, takenBy } from '../ownership.ts';
import { assertReplicas, liveMember, liveNames } from '../targets.ts';
import { checkArchitectures, withArchitecture } from './architectures.ts';
import { expectedOf } from './move-estimate.ts';
import { findUnnamed, nextRecord, takingOnAll } from './next-record.ts';
import { askedInOrder, type Obtain, obtain, ranBefore } from './obtain.ts';
import { sameCommitHint } from './same-commit-hint.ts';

/** How an app stands, read under its lock: only that counts. */
export interface Standing {
  records: Records;
  existing: Existing | undefined;
  /** Names of the live members. */
  live: string[];
}

/** The release that is wanted, and where. */
export interface Wanted extends Pick<DeployInput, 'target' | 'images' | 'data' | 'update'> {
  identity: Identity;
  /** Empty: the newest of the branch. */
  commit: string;
  master: string;
  /** Empty: none. */
  slave: string;
  /** The operator has chosen to run the app without a slave. */
  declinesSlave?: boolean;
  /** With the newest images that registries have, though the commit may run. */
  newest?: boolean;
  /** It is there to be tried; absent: it stays what it is. */
  trial?: Trial | undefined;
  /** Who has the release's files, where no record tells. */
  ran?: Obtain['fetch']['ran'];
}

/**
 * Fetches and reads a release on its master, plans it, then runs that, or only shows it. Deploy,
 * move, rollback and takeover are this with other wants. Nothing that runs is touched before the
 * plan is. The same request id again is the same release.
 * @param want throws a CoveyError where it can't be done
 */
export async function bringToLife(
  deps: Deps,
  operation: Operation,
  want: (standing: Standing) => Wanted | Promise<Wanted>,
): Promise<void> {
  const { app, requestId, signal, dryRun } = operation;
  const records = await loadRecords(deps.kv, signal);
  // Else it would be taken for a new one, and replaced for a commit that Consul refuses.
  assertReadable(records, app);
  const existing = records.readable.find(({ name }) => name === app);
  if (existing?.record.deploy_id === requestId && !dryRun)
    return operation.repeated(requestId, existing.index);
  const members = await deps.members();
  const standing = { records, existing, live: liveNames(members) };
  const wanted = await want(standing);
  const { identity, master, commit } = wanted;
  // A plan must not look like what runs, which may be of the same request.
  const deployId = dryRun ? randomUUID() : requestId;
  const fetch = {
    kind: 'fetch',
    folder: deployFolder(deps.deployRoot, app, { deploy_id: deployId, deploy_date: '' }),
    project: identity.project,
    repo: identity.repoUrl,
    branch: identity.branch,
    commit,
    from: '',
    hosts: (wanted.trial ?? existing?.record.trial)?.hosts,
  } as const;
  const hint = sameCommitHint(existing?.record, wanted);
  const about = { ...standing, wanted, members, fetch, onFetched: hint.onFetched };
  // By what it is planned by, and before it gets into the history, which outlives other apps.
  const sightOf = (apps: readonly ViewedApp[]) =>
    operation.tenant &&
    createSight(
      operation.tenant.name,
      { apps: apps.map(seenApp), nodes: members },
      `${app} ${identity.repoUrl}`,
    );
  const known = [...records.readable, ...records.unreadable];
  const sight = sightOf(known);
  const { plan, change, course } = await prepare(deps, operation, about).catch(async (error: unknown) => {
    await operation.forget(master, 'fetch', fetch);
    throw hint.explain(sight ? seenError(error, sight.text) : error);
  });
  if (sight) {
    // Kind, reason and severity are fixed values, even if another app has a volume of that name.
    plan.warnings = plan.warnings.map(({ kind, reason, severity, ...texts }) => ({
      kind,
      reason,
      severity,
      ...withTexts(texts, sight.text),
    }));
  }
  const { record } = change;
  // Others may have come while the images were built. Who takes over can't wait for them to go.
  if (!course.isTakeover && claimsAnew(record, course.before))
    change.assertUnclaimed = async (within) => {
      const others = await newcomers(deps.kv, app, records.readable, within);
      try {
        for (const other of others) refuseClashes({ name: app, record }, [other], [], course);
        const context = { kv: deps.kv, course, live: standing.live, signal: within };
        await refuseSplitHosts({ name: app, record }, others, context);
      } catch (thrown) {
        const text = sightOf([...known, ...others.map((other) => ({ ...other, index: 0 }))])?.text;
        throw text ? seenError(thrown, text) : thrown;
      }
    };
  await operation.execute(plan, existing, change, requestId).catch((error: unknown) => {
    throw hint.explain(error);
  });
  if (dryRun) await operation.forget(master, 'fetch', fetch);
}

interface Prepared extends Standing {
  wanted: Wanted;
  members: readonly Member[];
  fetch: Obtain['fetch'];
  onFetched(commit: string): void;
}

/** Fetches and reads the release on its master, looks what is there, then plans. */
async function prepare(deps: Deps, operation: Operation, prepared: Prepared) {
  const { records, existing, live, wanted, members, fetch } = prepared;
  const { identity, master, slave, data, target } = wanted;
  const { name, project } = identity;
  const { signal } = operation;
  const { folder } = fetch;
  const member = liveMember('master', master, members);
  const old = existing?.record;
  const stored = await releasesOrNew(deps.kv, name, {
    signal,
    warn: (warning) => operation.emit(warningProgress(name, warning)),
  });
  // A takeover waits for no other node. The commit stores the architectures that are added here.
  const reachable = { live: data.from === 'replicas' ? [] : live, signal };
  const releases = await Promise.all(
    stored.map(async (each) => ({
      ...each,
      images: await withArchitecture(deps.nodes, each.images, reachable),
    })),
  );
  const past = { existing, releases, master, live, commit: fetch.commit || old?.commit };
  const ran = wanted.ran ?? ranBefore(deps.deployRoot, past);
  const owner = await ownerOf(deps, existing, operation.tenant, signal);
  const judgedBefore = owner ? ranOf(owner, existing, releases) : [];
  const bounds = owner && { repositories: owner.limits.repositories, ran: judgedBefore };
  const { commit } = await obtain({
    operation,
    nodes: deps.nodes,
    master,
    others: askedInOrder(deps.node, existing, slave, live),
    fetch: { ...fetch, ran, ...(bounds && { bounds }) },
    orRan: data.from === 'replicas',
  });
  prepared.onFetched(commit);
  const others = records.readable.filter((each) => each.name !== name);
  const hasRun = judgedBefore.includes(commit);
  if (owner?.fault && !hasRun) throw owner.fault;
  const stays = old?.master === master;
  const before = old && stays ? { before: deployFolder(deps.deployRoot, name, old) } : {};
  // What ran is only told of, for which no takeover waits.
  const isJudged = owner && (!hasRun || data.from !== 'replicas');
  const judging = isJudged && {
    owned: { name: owner.name, limits: owner.limits, taken: takenBy(others, owner), ran: hasRun },
  };
  // What ran is read by the rules of its time. Records of the original name no commit.
  const isOld = target !== undefined || (old !== undefined && (old.commit ?? commit) === commit);
  const nodes = members.map(({ address }) => address);
  const inspect = { kind: 'inspect', folder, project, commit, isOld, nodes, ...before, ...judging } as const;
  const read = releaseSchema.parse(await operation.prepare(master, 'validate the release', inspect));
  const counted = takingOnAll(read, master, members);
  const release = await withChangedSecrets(deps.vault, counted, { app: name, old }, signal);
  const lowered = owner ? assertJudged(owner, { takes: release.takes, others, hasRun, master }) : [];

  const volumes = release.volumes.map((volume) => volume.full);
  const replicas = data.from === 'replicas';
  const answers = !replicas && Boolean(old?.balanced);
  const deployId = operation.requestId;
  const places = {
    master: member,
    slave,
    members,
    isTakeover: replicas,
    declinesSlave: wanted.declinesSlave,
  };
  // A tenant who is blocked is to get nothing deployed because somebody else has moved his app.
  const deployedBy = owner ? { name: owner.name, role: 'tenant' } : operation.caller;
  const who = { owner: owner?.name, deployedBy };
  const { trial } = wanted;
  const record = nextRecord({ ...places, identity, release, existing, deployId, ...who, trial });
  const { repoUrl: repo, branch } = identity;
  if (release.follow?.report) parseApi(release.follow.report, repo);
  // A takeover waits for no other node, and builds the images that its node cannot run.
  const mixed = replicas ? [] : await checkArchitectures(deps.nodes, { record, old, live }, signal);
  const first = existing ? undefined : { repo, branch, owner: owner?.name };
  const about = { operation, name, volumes, replicas, answers, first };
  const oldSurvey = old && !replicas && !stays ? await lookAt(old.master, about) : undefined;
  const isScripted = wanted.update && release.hasUpdateScript;
  const spared = sparedVolumes([old, record], others);
  // update.sh may make what is not the app's own, and another app's comes with that one.
  const owned = others.flatMap(ownVolumes);
  const external = release.host?.external.filter(
    (each) =>
      each.kind === 'secret' ||
      (!isScripted && !(replicas && each.kind === 'volume' && owned.includes(each.name))),
  );
  const names = chosenNames(project, record);
  const kept = [...volumes, ...(old?.volumes ?? [])];
  const isMoving = oldSurvey !== undefined && operation.dryRun;
  const survey = await lookAt(master, {
    ...about,
    states: isMoving,
    names: { ...names, volumes: [...new Set([...names.volumes, ...kept])] },
    host: release.host && { ...release.host, external: external ?? [] },
  });
  // Who works on what is the app's by its name is no clash, and the plan warns of it.
  const seen = survey.others?.filter(({ kind, value }) => kind !== 'volume' || names.volumes.includes(value));
  const course = { before: old, isTakeover: replicas, isRollback: target !== undefined };
  const ofBoth = volumesOfBoth({ old, record }, others, seen);
  const pairWarnings = refuseClashes({ name, record }, others, seen, course);
  const hostWarnings = await refuseSplitHosts({ name, record }, others, {
    kv: deps.kv,
    course,
    live,
    signal,
  });
  const swarm = await loadSwarm(deps.kv, signal);
  refuseSwarmClashes(claimant({ name, record }), existing && claimsOf(existing), swarm);
  // What the release does not declare has no place in it, and what another app has stays.
  const isAlone = (volume: string) => record.volumes.includes(volume) && !ofBoth.includes(volume);
  const choices = data.from === 'snapshots' ? data.choices.filter(({ volume }) => isAlone(volume)) : [];
  if (existing && replicas) {
    const both = existing.record.volumes.filter((volume) => record.volumes.includes(volume));
    assertReplicas(existing, master, both, survey.replicas);
  } else if (existing) {
    const used = volumes.filter((volume) => !choices.some((choice) => choice.volume === volume));
    assertNoVolumeLost(existing.record, used, (oldSurvey ?? survey).volumes);
  }
  const ranLast = () => imagesThatRan({ releases, old, live, master, commit, isMeant: fetch.commit !== '' });
  const pinned = wanted.images && (await withArchitecture(deps.nodes, wanted.images, reachable));
  const again = pinned ?? (wanted.newest ? null : ranLast());
  const plan = planDeploy({
    coordinator: deps.node,
    identity,
    folder,
    root: deps.deployRoot,
    existing: existing && sparingOthers(existing, others),
    spared,
    ofBoth,
    record,
    release,
    target,
    newest: wanted.newest,
    // Who takes over has them, or nobody, and waits for no other node.
    images: again && !replicas ? await locateImages(deps, { app: name, master, live, signal }, again) : again,
    insecure: deps.insecure,
    data: data.from === 'snapshots' ? { ...data, choices } : data,
    survey,
    oldSurvey,
    update: wanted.update,
    inMaintenance: await isMaintained(deps.kv, name, signal),
    releases,
    live,
    // Whoever takes over has no time for others: they follow by themselves.
    further: replicas
      ? {}
      : await lookAtFurther({ operation, name, old, record, volumes, live, first, host: release.host }),
    now: Date.now(),
  });
  if (old && isMoving) plan.expected = await expectedOf(deps, operation, { old, record, survey });
  plan.warnings.push(
    ...lowered,
    ...pairWarnings,
    ...hostWarnings,
    ...mixed,
    ...sharedFolders({ name, record }, others),
  );
  plan.warnings.push(...takeoverCaveats(release, record.slave), ...majorityWarnings(record, members));
  // A takeover waits for nothing that it does not need.
  if (!replicas)
    plan.warnings.push(
      ...(await secretWarnings(deps.vault, release, { app: name, owner: owner?.name }, signal)),
    );
  const left = oldSurvey ?? survey;
  const known = (replicas ? old?.unnamed : left.unnamed) ?? [];
  const found = findUnnamed(plan, { master, known, driver: release.driver });
  const { takes } = release;
  const judged = takes && { app: name, isNew: existing === undefined, deployId, takes };
  const change: Committed = {
    ...committing({ plan, record, existing, releases, survey: left }),
    ...found,
    ...(owner && judged && !hasRun && { conditions: (within) => judgeAgain(deps, owner, judged, within) }),
  };
  return { plan, change, course };
}

/**
 * The images of the release that runs, where just that is to run elsewhere or its commit is named:
 * what is known to work is not made anew. Null: what is new under the names in the compose file.
 */
function imagesThatRan(about: {
  releases: readonly PastRelease[];
  old: AppRecord | undefined;
  live: readonly string[];
  master: string;
  commit: string;
  /** The commit is asked for. */
  isMeant: boolean;
}): PastRelease['images'] | null {
  const { releases, old, live, master, commit, isMeant } = about;
  if (old === undefined || commit !== old.commit || (old.master === master && !isMeant)) return null;
  const images = releases.find(({ record }) => record.deploy_id === old.deploy_id)?.images;
  if (images === undefined || Object.keys(images.ids).length === 0) return null;
  // Who takes over from a node that is lost has them, or nobody.
  return { ...images, node: live.includes(images.node) ? images.node : master };
}
