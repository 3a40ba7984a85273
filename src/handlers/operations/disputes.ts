import { randomUUID } from 'node:crypto';
import { withOperation } from '../../app/history.ts';
import { projectOf } from '../../app/identity.ts';
import { lockKey } from '../../app/keys.ts';
import { readRecordConflicts } from '../../cluster/gate.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { type ClusterView, type RecordConflict, readApp } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { type NodeSurvey, surveyResult } from '../../engine/actions/survey.ts';
import type { EngineContext } from '../../engine/context.ts';
import { prepareInBackground } from '../../engine/operations/background-preparation.ts';
import {
  acceptConsulRecord,
  recordChangedError,
  restoreKnownRecord,
  tryReadRecord,
} from '../../engine/operations/known-record.ts';
import { updateHistory } from '../../engine/operations/log.ts';
import { liveMember } from '../../engine/operations/placement.ts';
import { formatVolumeList } from '../../engine/planner/snapshot-choice.ts';
import type { DisputedRecord } from '../../generated/covey/v1/DisputedRecord.ts';
import type { DisputedVolume } from '../../generated/covey/v1/DisputedVolume.ts';
import type { RecordSummary } from '../../generated/covey/v1/RecordSummary.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { ProblemSource } from '../feature.ts';

/** How long a call waits until this node's view shows the resolved conflicts. */
const VIEW_UPDATE_TIMEOUT_MS = 5_000;

/** `consulKv` returns Consul's own records, whereas `kv` returns the authoritative ones. */
type RecordsDeps = EngineContext & { consulKv: Kv };

const disputesOf = (view: Pick<ClusterView, 'disputes'>): readonly RecordConflict[] => view.disputes ?? [];

/** Returns a problem for each app whose record in Consul is missing or outdated. */
export const recordProblemSource: ProblemSource = ({ view }) => [
  disputesOf(view).map(({ app, known, inConsul }) => {
    const describe = (value: string) => {
      const { master } = summarizeRecord(app, value);
      return master === undefined ? 'unreadable' : `master ${master}`;
    };
    const stored =
      inConsul === null ? `no record of ${app}` : `an older record of ${app} (${describe(inConsul)})`;
    return statusProblem('record-conflict', {
      app,
      message: `Consul has ${stored}. The nodes use the last known record (${describe(known)}).`,
      fix: 'Run `covey cluster records` to compare the records and resolve the conflict.',
    });
  }),
];

/**
 * Handles `Records`, which lists the apps whose record in Consul differs from the last known one.
 */
export function recordsHandler(
  deps: SurveyDeps & Pick<RecordsDeps, 'kv' | 'consulKv'>,
): RpcHandlers['Cluster']['Records'] {
  return async (_, { signal }) => ({
    records: await Promise.all(
      (await readRecordConflicts(deps, signal)).map(async (dispute) => {
        const record = toDisputedRecord(dispute);
        try {
          return { ...record, volumes: await surveyDisputedVolumes(deps, dispute, signal) };
        } catch (thrown) {
          signal.throwIfAborted();
          return { ...record, volumesProblem: asCoveyError(thrown).message };
        }
      }),
    ),
  });
}

export function settleRecordsHandler(deps: RecordsDeps): RpcHandlers['Cluster']['SettleRecords'] {
  return async ({ apps, accept: accepts }, { signal, caller }) => {
    const all = await readRecordConflicts(deps, signal);
    const selected = apps.length === 0 ? all : [...new Set(apps)].map((app) => findDispute(all, app));
    if (accepts) await assertAcceptable(deps, selected, signal);
    for (const dispute of selected) {
      const { app } = dispute;
      const begun = Date.now();
      const description = { operation: `records ${accepts ? 'accept' : 'restore'}`, by: caller.name };
      const requestId = randomUUID();
      const holder = { ...description, node: deps.node, requestId, since: new Date(begun).toISOString() };
      const lock = await deps.acquire(lockKey(app), holder, { wait: false, signal });
      try {
        if (accepts) await acceptConsulRecord(deps, dispute, lock);
        else if (!(await restoreKnownRecord(deps, app, lock))) throw recordChangedError(app);
        deps.logger.info(
          { app, by: caller.name },
          `Resolved a record conflict with \`covey cluster ${description.operation}\``,
        );
        await updateHistory({ ...deps, app, guard: lock.guard }, (history) =>
          withOperation(history, {
            ...description,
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
    await waitForView(deps, selected, signal);
    return { records: selected.map(toDisputedRecord) };
  };
}

/**
 * Checks that each master named by Consul's records is alive and has the app's data. Once another
 * node is the master, the node that runs the app now removes its copy.
 * Errors: those of `liveMember`, `surveyDisputedVolumes` and `assertHasData`.
 */
async function assertAcceptable(
  deps: EngineContext,
  selected: readonly RecordConflict[],
  signal: AbortSignal,
): Promise<void> {
  const members = await deps.members();
  for (const dispute of selected) {
    const { app, known, inConsul } = dispute;
    const next = inConsul === null ? undefined : summarizeRecord(app, inConsul).master;
    if (next === undefined || next === summarizeRecord(app, known).master) continue;
    liveMember('master', next, members);
    assertHasData(app, next, await surveyDisputedVolumes(deps, dispute, signal));
  }
}

function findDispute(all: readonly RecordConflict[], app: string): RecordConflict {
  const found = all.find((each) => each.app === app);
  if (found) return found;
  throw new CoveyError('not-found', `${app} has no record conflict.`, {
    hint: 'Run `covey cluster records` to list the conflicts.',
  });
}

/**
 * Waits for this node's view, so that `covey status` is up to date right after the call. Other
 * nodes do not depend on this.
 */
async function waitForView(
  { memory }: EngineContext,
  selected: readonly RecordConflict[],
  signal: AbortSignal,
): Promise<void> {
  const isOpen = () => disputesOf(memory.view()).some(({ app }) => selected.some((each) => each.app === app));
  for await (const _ of memory.changes(
    AbortSignal.any([signal, AbortSignal.timeout(VIEW_UPDATE_TIMEOUT_MS)]),
  ))
    if (!isOpen()) return;
}

const toDisputedRecord = ({ app, known, inConsul }: RecordConflict): DisputedRecord => ({
  app,
  known: summarizeRecord(app, known),
  consul: inConsul === null ? null : summarizeRecord(app, inConsul),
});

/** Returns an empty summary for an unreadable record. */
function summarizeRecord(app: string, value: string): RecordSummary {
  const found = readApp(app, value, 0);
  if (!('record' in found)) return {};
  const { master, slave, commit = '', deploy_date: date } = found.record;
  return { master, slave: slave ?? '', commit, deployDate: date };
}

type SurveyDeps = Pick<EngineContext, 'fenceWithoutLock' | 'performerFor' | 'timeouts'>;

/**
 * Returns what the master in Consul's record has of the app's volumes, if another node runs the
 * app. Accepting that record gives the app this data, and the other node removes its own.
 * Errors: `locked`, `unavailable`
 */
async function surveyDisputedVolumes(
  deps: SurveyDeps,
  { app, known, inConsul }: Pick<RecordConflict, 'app' | 'known' | 'inConsul'>,
  signal: AbortSignal,
): Promise<DisputedVolume[]> {
  const current = tryReadRecord(app, known);
  const next = inConsul === null ? undefined : tryReadRecord(app, inConsul);
  if (next === undefined || next.master === current?.master) return [];
  const local = [next, current].flatMap((record) => record?.outside?.volumes ?? []);
  const volumes = [...new Set([...next.volumes, ...local])];
  if (volumes.length === 0) return [];
  const nextSurvey = await surveyVolumes(deps, { app, node: next.master, volumes }, signal);
  const isAbsent = (volume: string, { volumes, replicas }: NodeSurvey) =>
    !volumes.includes(volume) && !(volume in replicas);
  // Compose does not create a volume that no service uses, so a volume that is on neither node is
  // not missing.
  const currentSurvey =
    current && volumes.some((volume) => isAbsent(volume, nextSurvey))
      ? await surveyVolumes(deps, { app, node: current.master, volumes }, signal).catch(() => {
          signal.throwIfAborted();
          return undefined; // an unreachable node may have any of the volumes
        })
      : undefined;
  return volumes
    .filter((volume) => !isAbsent(volume, nextSurvey) || !currentSurvey || !isAbsent(volume, currentSurvey))
    .map((volume) => {
      const replica = nextSurvey.replicas[volume];
      const newest = { newest: replica?.snapshot ?? '', newestAt: Math.floor(replica?.at ?? 0) };
      return { volume, live: nextSurvey.volumes.includes(volume), ...newest };
    });
}

/** @throws CoveyError `refused` if the new master lacks data that the current one would remove */
function assertHasData(app: string, master: string, volumes: readonly DisputedVolume[]): void {
  const missing = volumes.filter(({ live, newest }) => !live && !newest).map(({ volume = '' }) => volume);
  if (missing.length === 0) return;
  const hint = `To move the app with its data, run \`covey cluster records restore ${app}\`, then \`covey move ${app} --to ${master} --same-commit\`.`;
  throw new CoveyError(
    'refused',
    `Consul's record of ${app} names ${master} as the master, but that node has neither a live copy nor a snapshot of ${formatVolumeList(missing)}.`,
    { hint },
  );
}

async function surveyVolumes(
  { fenceWithoutLock, performerFor, timeouts }: SurveyDeps,
  { app, node, volumes }: { app: string; node: string; volumes: string[] },
  signal: AbortSignal,
): Promise<NodeSurvey> {
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(timeouts.examine)]);
  const query = { name: app, project: projectOf(app), volumes, replicas: true };
  return prepareInBackground({ node, fenceWithoutLock, performerFor }, app, deadline, async (step) =>
    surveyResult.parse(await step('inspect the volumes and snapshots', { kind: 'survey', ...query })),
  );
}
