import { randomUUID } from 'node:crypto';
import { withOperation } from '../../app/history.ts';
import { projectOf } from '../../app/identity.ts';
import {
  APP_PREFIX,
  CRON_PREFIX,
  FOLLOW_PREFIX,
  JOURNAL_PREFIX,
  KNOWN_PREFIX,
  lockKey,
  MAINTENANCE_PREFIX,
  RELEASES_PREFIX,
} from '../../app/keys.ts';
import { formatKnown, type Known, lastRevision, nextRevision, parseKnown } from '../../app/known.ts';
import { type AppRecord, formatRecord, parseDeployDate, parseRecord } from '../../app/record.ts';
import { formatReleases, withRelease } from '../../app/releases.ts';
import { releasesOrNew } from '../../cluster/releases.ts';
import { type Dispute, readApp, type View } from '../../cluster/view.ts';
import type { KvOp } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { type Survey, surveyResult } from '../../engine/actions/survey.ts';
import { readJournal } from '../../engine/journal.ts';
import { noteOperation } from '../../engine/operations/log.ts';
import { prepareByItself } from '../../engine/operations/prepare-by-itself.ts';
import type { Action } from '../../engine/plan.ts';
import { runningOn } from '../../engine/planner/release-steps.ts';
import { volumeList } from '../../engine/planner/snapshot-choice.ts';
import { runStep, warningsOf } from '../../engine/runner.ts';
import type { DisputedRecord } from '../../generated/covey/v1/DisputedRecord.ts';
import type { DisputedVolume } from '../../generated/covey/v1/DisputedVolume.ts';
import type { RecordSummary } from '../../generated/covey/v1/RecordSummary.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import type { Handlers } from '../../rpc/handler.ts';
import { leftBy } from '../apps/ownership.ts';
import { liveMember, liveNames } from '../apps/targets.ts';
import type { Deps } from '../deps.ts';
import { statusProblem } from '../status/reasons.ts';

/** Longest wait for this node to go by what was settled, in milliseconds. */
const SEEN = 5_000;

type Kept = { value: Known | undefined; index: number };

/** What is known of an app besides its record. */
export async function knownOf(
  { kv }: Pick<Deps, 'kv'>,
  app: string,
  signal: AbortSignal,
): Promise<Kept | undefined> {
  const found = await kv.get(`${KNOWN_PREFIX}${app}`, { signal, consistent: true });
  return found && { value: parseKnown(found.value), index: found.modifyIndex };
}

/** Revision of the last record of that name that an operation has removed; 0: none is known. */
export async function lastDestroyed(
  deps: Pick<Deps, 'kv'>,
  app: string,
  signal: AbortSignal,
): Promise<number> {
  const value = (await knownOf(deps, app, signal))?.value;
  return value && 'destroyed' in value ? value.destroyed : 0;
}

/** Whether what Consul has of the app, its journal too, is of an older backup. */
export const isOfBackup = (kept: Kept | undefined): boolean =>
  kept?.value !== undefined && 'record' in kept.value && kept.value.instead !== 0;

type BackDeps = Pick<Deps, 'kv' | 'members' | 'nodes' | 'bounds' | 'logger'>;

/**
 * Under the app's lock: makes the record that counts Consul's again, where it has another one or
 * none, and its release one of those that are kept. Whether that was so. Errors: `conflict`
 */
export async function writeBack(deps: BackDeps, app: string, lock: Lock): Promise<boolean> {
  const key = `${APP_PREFIX}${app}`;
  // First, since it has what this node knows told where Consul does not know it yet.
  const counts = await deps.kv.get(key, { signal: lock.signal, consistent: true });
  const kept = await knownOf(deps, app, lock.signal);
  if (!kept?.value || !('record' in kept.value) || counts?.modifyIndex !== kept.index) return false;
  const { record, instead } = kept.value;
  const releases = await releasesWith(deps, app, record, lock);
  await write(deps, app, lock, [
    { op: 'cas', key, value: record, index: instead },
    { op: 'delete-cas', key: `${KNOWN_PREFIX}${app}`, index: kept.index },
    ...(releases === undefined
      ? []
      : [{ op: 'set', key: `${RELEASES_PREFIX}${app}`, value: releases } as const]),
    ...(instead === 0 ? [] : await journalOfBackup(deps, app, lock)),
  ]);
  return true;
}

/**
 * What is kept of the releases, with that of the record: the backup is older, and other nodes take
 * the images that stand there. Undefined: it stands there, or the master does not tell of it.
 */
async function releasesWith(
  deps: BackDeps,
  app: string,
  value: string,
  lock: Lock,
): Promise<string | undefined> {
  const record = readRecord(app, value);
  if (record?.commit === undefined) return undefined;
  const releases = await keptOf(deps, app, lock);
  if (releases.some((each) => each.record.deploy_id === record.deploy_id)) return undefined;
  const about = { name: app, project: projectOf(app), volumes: [], replicas: false };
  const told = await askMaster(deps, { app, record, lock }, 'inspect the containers and volumes', {
    kind: 'survey',
    ...about,
  });
  const survey = surveyResult.safeParse(told).data;
  if (survey === undefined) return undefined;
  const last = releases.at(-1);
  const at = parseDeployDate(record.deploy_date) ?? Date.now();
  const leaving = last && { ...last, ended: last.ended ?? { at, snapshots: {} } };
  const images = { node: record.master, ids: survey.images, services: runningOn(survey) };
  return formatReleases(withRelease(releases, { leaving, arriving: { record, images } }));
}

const keptOf = ({ kv, logger }: Pick<BackDeps, 'kv' | 'logger'>, app: string, { signal }: Lock) =>
  releasesOrNew(kv, app, { signal, warn: (warning) => logger.warn({ app }, problemText(warning)) });

/** Has the app's master do a step. Undefined: it does not; then the next deploy makes up for it. */
async function askMaster(
  { members, nodes, bounds, logger }: BackDeps,
  { app, record: { master }, lock }: { app: string; record: AppRecord; lock: Lock },
  title: string,
  action: Action,
): Promise<unknown> {
  if (!liveNames(await members()).includes(master)) return undefined;
  const step = { id: `${action.kind}@${master}`, node: master, title, afterCommit: false, action };
  const performer = nodes.performer({ app, id: randomUUID(), fence: lock.fence });
  const signal = AbortSignal.any([lock.signal, AbortSignal.timeout(bounds.examine)]);
  try {
    const result = await runStep(step, { performer, onChange: () => undefined, signal });
    for (const warning of warningsOf(step, result)) logger.warn({ app }, problemText(warning));
    return result;
  } catch (thrown) {
    lock.signal.throwIfAborted();
    logger.warn({ app }, `The step "${title}" failed on ${master}: ${asCoveyError(thrown).message}`);
    return undefined;
  }
}

/** Under the app's lock: what Consul says counts from now on, on all nodes. Errors: `conflict` */
async function accept(deps: Deps, { app, known, said, index }: Dispute, lock: Lock): Promise<void> {
  const key = `${APP_PREFIX}${app}`;
  const beside = `${KNOWN_PREFIX}${app}`;
  const last = readApp(app, known, 0);
  const before = 'record' in last ? last.record : undefined;
  if (said === null) {
    const destroyed = before ? lastRevision(before) : 0;
    await write(deps, app, lock, [
      { op: 'check-not-exists', key },
      { op: 'delete', key: `${MAINTENANCE_PREFIX}${app}` },
      { op: 'delete', key: `${CRON_PREFIX}${app}` },
      { op: 'delete', key: `${FOLLOW_PREFIX}${app}` },
      { op: 'delete', key: `${RELEASES_PREFIX}${app}` },
      { op: 'set', key: beside, value: formatKnown({ destroyed }) },
      leftBy(app, before),
    ]);
    return;
  }
  const revision = nextRevision(Date.now(), before);
  await write(deps, app, lock, [
    { op: 'cas', key, value: formatRecord({ ...parseRecord(app, said), revision }), index },
    { op: 'delete', key: beside },
    ...(await journalOfBackup(deps, app, lock)),
  ]);
}

/** What was under way when the backup was made has ended long ago; not what was as it came. */
async function journalOfBackup(
  { kv }: Pick<Deps, 'kv'>,
  app: string,
  { signal }: Lock,
): Promise<[KvOp] | []> {
  const left = await readJournal(kv, app, signal).catch((thrown: unknown) => {
    if (asCoveyError(thrown).code !== 'invalid') throw thrown;
    return undefined; // nobody can go by it
  });
  return left?.entry.anew ? [] : [{ op: 'delete', key: `${JOURNAL_PREFIX}${app}` }];
}

async function write({ kv }: Pick<Deps, 'kv'>, app: string, lock: Lock, ops: KvOp[]): Promise<void> {
  const { ok } = await kv.transaction([lock.guard, ...ops], lock.signal);
  if (!ok) throw changed(app);
}

function changed(app: string): CoveyError {
  return new CoveyError(
    'conflict',
    `The record of ${app} in Consul changed during the operation, or the operation lost its lock.`,
    {
      hint: 'Run `covey records` to check the record, then run the command again.',
    },
  );
}

const disputesOf = (view: Pick<View, 'disputes'>): readonly Dispute[] => view.disputes ?? [];

/** Returns a problem for each app whose record in Consul is missing or outdated. */
export function disputeProblems(view: Pick<View, 'disputes'>): Problem[] {
  return disputesOf(view).map(({ app, known, said }) => {
    const describe = (value: string) => {
      const { master } = summary(app, value);
      return master === undefined ? 'unreadable' : `master ${master}`;
    };
    const stored = said === null ? `no record of ${app}` : `an older record of ${app} (${describe(said)})`;
    return statusProblem('record-conflict', {
      app,
      message: `Consul has ${stored}. The nodes use the last known record (${describe(known)}).`,
      fix: 'Run `covey records` to compare the records and resolve the conflict.',
    });
  });
}

/** The apps of which Consul says something else than what counts. */
export function records(
  deps: Pick<Deps, 'memory' | 'fenceOfNobody' | 'nodes' | 'bounds'>,
): Handlers['Cluster']['Records'] {
  return async (_, { signal }) => ({
    records: await Promise.all(
      disputesOf(deps.memory.view()).map(async (dispute) => {
        try {
          return { ...told(dispute), volumes: await dataOf(deps, dispute, signal) };
        } catch (thrown) {
          signal.throwIfAborted();
          return { ...told(dispute), volumesProblem: asCoveyError(thrown).message };
        }
      }),
    ),
  });
}

export function settleRecords(deps: Deps): Handlers['Cluster']['SettleRecords'] {
  return async ({ apps, accept: accepts }, { signal, caller }) => {
    const all = disputesOf(deps.memory.view());
    const settled = apps.length === 0 ? all : [...new Set(apps)].map((app) => find(all, app));
    if (accepts) await assertTaken(deps, settled, signal);
    for (const dispute of settled) {
      const { app } = dispute;
      const begun = Date.now();
      const about = { operation: `records ${accepts ? 'accept' : 'restore'}`, by: caller.name };
      const requestId = randomUUID();
      const holder = { ...about, node: deps.node, requestId, since: new Date(begun).toISOString() };
      const lock = await deps.acquire(lockKey(app), holder, { wait: false, signal });
      try {
        if (accepts) await accept(deps, dispute, lock);
        else if (!(await writeBack(deps, app, lock))) throw changed(app);
        deps.logger.info(
          { app, by: caller.name },
          `Resolved a record conflict with \`covey ${about.operation}\``,
        );
        await noteOperation({ ...deps, app, guard: lock.guard }, (history) =>
          withOperation(history, {
            ...about,
            id: requestId,
            coordinator: deps.node,
            begun,
            ended: Date.now(),
            outcome: 'done',
            pending: false,
          }),
        );
      } finally {
        await lock.release();
      }
    }
    await untilSeen(deps, settled, signal);
    return { records: settled.map(told) };
  };
}

/**
 * The node that runs an app now clears it once another one is its master: so that one has to be
 * there, with its data. Errors: those of `liveMember`, `dataOf` and `assertData`
 */
async function assertTaken(deps: Deps, settled: readonly Dispute[], signal: AbortSignal): Promise<void> {
  const members = await deps.members();
  for (const dispute of settled) {
    const { app, known, said } = dispute;
    const next = said === null ? undefined : summary(app, said).master;
    if (next === undefined || next === summary(app, known).master) continue;
    liveMember('master', next, members);
    assertData(app, next, await dataOf(deps, dispute, signal));
  }
}

function find(all: readonly Dispute[], app: string): Dispute {
  const found = all.find((each) => each.app === app);
  if (found) return found;
  throw new CoveyError('not-found', `${app} has no record conflict.`, {
    hint: 'Run `covey records` to list the conflicts.',
  });
}

/** So that covey status says it at once; no node waits for it. */
async function untilSeen({ memory }: Deps, settled: readonly Dispute[], signal: AbortSignal): Promise<void> {
  const isOpen = () => disputesOf(memory.view()).some(({ app }) => settled.some((each) => each.app === app));
  for await (const _ of memory.changes(AbortSignal.any([signal, AbortSignal.timeout(SEEN)])))
    if (!isOpen()) return;
}

const told = ({ app, known, said }: Dispute): DisputedRecord => ({
  app,
  known: summary(app, known),
  consul: said === null ? null : summary(app, said),
});

/** What cannot be read has none of it. */
function summary(app: string, value: string): RecordSummary {
  const found = readApp(app, value, 0);
  if (!('record' in found)) return {};
  const { master, slave, commit = '', deploy_date: date } = found.record;
  return { master, slave: slave ?? '', commit, deployDate: date };
}

type LookDeps = Pick<Deps, 'fenceOfNobody' | 'nodes' | 'bounds'>;

/**
 * What the node that Consul's record names has of the app's volumes, where another one runs the
 * app: once that record counts, the app has this data, and the other node clears its own. Errors:
 * `locked`, `unavailable`
 */
async function dataOf(
  deps: LookDeps,
  { app, known, said }: Pick<Dispute, 'app' | 'known' | 'said'>,
  signal: AbortSignal,
): Promise<DisputedVolume[]> {
  const now = readRecord(app, known);
  const next = said === null ? undefined : readRecord(app, said);
  if (next === undefined || next.master === now?.master) return [];
  const local = [next, now].flatMap((record) => record?.outside?.volumes ?? []);
  const volumes = [...new Set([...next.volumes, ...local])];
  if (volumes.length === 0) return [];
  const there = await look(deps, { app, node: next.master, volumes }, signal);
  const isAbsent = (volume: string, { volumes, replicas }: Survey) =>
    !volumes.includes(volume) && !(volume in replicas);
  // Compose makes no volume that no service uses: what is nowhere is not missed.
  const here =
    now && volumes.some((volume) => isAbsent(volume, there))
      ? await look(deps, { app, node: now.master, volumes }, signal).catch(() => {
          signal.throwIfAborted();
          return undefined; // who does not answer may have any of them
        })
      : undefined;
  return volumes
    .filter((volume) => !isAbsent(volume, there) || !here || !isAbsent(volume, here))
    .map((volume) => {
      const replica = there.replicas[volume];
      const newest = { newest: replica?.snapshot ?? '', newestAt: Math.floor(replica?.at ?? 0) };
      return { volume, live: there.volumes.includes(volume), ...newest };
    });
}

/** @throws CoveyError `refused` where it lacks data that the other node would clear */
function assertData(app: string, master: string, volumes: readonly DisputedVolume[]): void {
  const missing = volumes.filter(({ live, newest }) => !live && !newest).map(({ volume = '' }) => volume);
  if (missing.length === 0) return;
  const hint = `To move the app with its data, run \`covey records restore ${app}\`, then \`covey move ${app} --to ${master}\`.`;
  throw new CoveyError(
    'refused',
    `Consul's record of ${app} names ${master} as the master, but that node has neither a live copy nor a snapshot of ${volumeList(missing)}.`,
    { hint },
  );
}

async function look(
  { fenceOfNobody, nodes, bounds }: LookDeps,
  { app, node, volumes }: { app: string; node: string; volumes: string[] },
  signal: AbortSignal,
): Promise<Survey> {
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(bounds.examine)]);
  const about = { name: app, project: projectOf(app), volumes, replicas: true };
  return prepareByItself({ node, fenceOfNobody, nodes }, app, bounded, async (step) =>
    surveyResult.parse(await step('inspect the volumes and snapshots', { kind: 'survey', ...about })),
  );
}

function readRecord(app: string, value: string): AppRecord | undefined {
  const found = readApp(app, value, 0);
  return 'record' in found ? found.record : undefined;
}
