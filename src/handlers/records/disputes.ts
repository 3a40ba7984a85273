import { randomUUID } from 'node:crypto';
import { withOperation } from '../../app/history.ts';
import { projectOf } from '../../app/identity.ts';
import { lockKey } from '../../app/keys.ts';
import { type Dispute, readApp, type View } from '../../cluster/view.ts';
import { type Survey, surveyResult } from '../../engine/actions/survey.ts';
import {
  acceptConsulRecord,
  readRecord,
  recordChangedError,
  restoreKnownRecord,
} from '../../engine/operations/known-record.ts';
import { noteOperation } from '../../engine/operations/log.ts';
import { prepareByItself } from '../../engine/operations/prepare-by-itself.ts';
import { volumeList } from '../../engine/planner/snapshot-choice.ts';
import type { DisputedRecord } from '../../generated/covey/v1/DisputedRecord.ts';
import type { DisputedVolume } from '../../generated/covey/v1/DisputedVolume.ts';
import type { RecordSummary } from '../../generated/covey/v1/RecordSummary.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import type { Handlers } from '../../rpc/handler.ts';
import { liveMember } from '../apps/targets.ts';
import type { Deps } from '../deps.ts';
import { statusProblem } from '../status/reasons.ts';

/** Longest wait for this node to go by what was settled, in milliseconds. */
const SEEN = 5_000;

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
  deps: Pick<Deps, 'memory' | 'fenceOfNobody' | 'performerFor' | 'bounds'>,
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
        if (accepts) await acceptConsulRecord(deps, dispute, lock);
        else if (!(await restoreKnownRecord(deps, app, lock))) throw recordChangedError(app);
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

type LookDeps = Pick<Deps, 'fenceOfNobody' | 'performerFor' | 'bounds'>;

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
  { fenceOfNobody, performerFor, bounds }: LookDeps,
  { app, node, volumes }: { app: string; node: string; volumes: string[] },
  signal: AbortSignal,
): Promise<Survey> {
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(bounds.examine)]);
  const about = { name: app, project: projectOf(app), volumes, replicas: true };
  return prepareByItself({ node, fenceOfNobody, performerFor }, app, bounded, async (step) =>
    surveyResult.parse(await step('inspect the volumes and snapshots', { kind: 'survey', ...about })),
  );
}
