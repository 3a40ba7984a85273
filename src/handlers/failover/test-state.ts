import { z } from 'zod';
import { failoverTestSchedule, ownFailoverTest } from '../../app/failover-test.ts';
import { FAILOVER_TEST_PREFIX, parseKeyValue } from '../../app/keys.ts';
import type { NamedRecord } from '../../app/record.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import { updateKey } from '../../consul/update-key.ts';
import type { FailoverTest } from '../../generated/covey/v1/FailoverTest.ts';
import { unlessInvalid } from '../../lib/errors.ts';
import { damageKindSchema } from '../../volumes/transfer/damage.ts';
import { type ReplicaComparison, replicaComparisonSchema } from '../containers/index.ts';

/** The damage that a test has found in a volume on one node. */
const damageSchema = z.looseObject({
  volume: z.string(),
  node: z.string(),
  kind: damageKindSchema,
  /** The finding, as a clause. */
  detail: z.string(),
  /** The estimated size of a full copy. */
  bytes: z.number(),
  /** Why the last repair has failed. */
  repair_error: z.string().optional(),
});

export type Damage = z.output<typeof damageSchema>;

/** The value of `covey/failover-tests/APP`. Times are Unix milliseconds. */
const stateSchema = failoverTestSchedule.extend({
  /** The last test. It has `took` and `found` if it passed, and `error` otherwise. */
  last: z
    .looseObject({
      when: z.number(),
      node: z.string(),
      took: z.number().optional(),
      found: z.string().optional(),
      error: z.string().optional(),
      comparison: replicaComparisonSchema.optional(),
    })
    .optional(),
  /** When the replica was last compared completely with the master. */
  compared_at: z.number().optional(),
  /** The damage that neither a repair nor a later test has cleared. */
  damage: z.array(damageSchema).optional(),
});

export type FailoverTestState = z.output<typeof stateSchema>;

/** The states of all apps, by app name. */
export type FailoverTestStates = ReadonlyMap<string, FailoverTestState>;

/** An unreadable key is treated as missing, and the next test rewrites it. */
export function parseFailoverTests(entries: readonly Pick<KvEntry, 'key' | 'value'>[]): FailoverTestStates {
  return new Map(
    entries.flatMap(({ key, value }) => {
      const state = unlessInvalid(() => parseKeyValue(key, value, stateSchema, ''));
      return state ? [[key.slice(FAILOVER_TEST_PREFIX.length), state]] : [];
    }),
  );
}

export const failoverTestOf = (
  states: FailoverTestStates,
  { name, record }: NamedRecord,
): FailoverTestState => ownFailoverTest(states.get(name), record);

const stateIn = (entry: KvEntry | undefined, app: NamedRecord): FailoverTestState =>
  failoverTestOf(parseFailoverTests(entry ? [entry] : []), app);

export async function readFailoverTest(
  kv: Pick<Kv, 'get'>,
  app: NamedRecord,
  signal: AbortSignal,
): Promise<FailoverTestState> {
  return stateIn(await kv.get(`${FAILOVER_TEST_PREFIX}${app.name}`, { signal, consistent: true }), app);
}

/** Changes an app's state without losing a concurrent change, and returns the new state. */
export async function updateFailoverTest(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: NamedRecord,
  change: (state: FailoverTestState) => FailoverTestState,
  signal: AbortSignal,
): Promise<FailoverTestState> {
  let next: FailoverTestState = {};
  const update = (entry: KvEntry | undefined) => {
    next = { ...change(stateIn(entry, app)), created_at: app.record.created_at };
    return JSON.stringify(next);
  };
  await updateKey(kv, `${FAILOVER_TEST_PREFIX}${app.name}`, update, { signal });
  return next;
}

/** Returns the damage on the app's slave, unless the master cannot read the volume either. */
export function repairableDamageOf({ damage = [] }: FailoverTestState, { record }: NamedRecord): Damage[] {
  const isUnreadableOnMaster = (volume: string) =>
    damage.some(
      (each) => each.volume === volume && each.node === record.master && each.kind === 'unreadable',
    );
  return damage.filter(
    ({ volume, node }) =>
      node === record.slave && record.volumes.includes(volume) && !isUnreadableOnMaster(volume),
  );
}

/** Returns the comparison of a test that version 0.4.0 has stored without one. */
const missingComparison = (slave: string): ReplicaComparison => ({
  result: 'skipped',
  detail: `${slave} ran the test with an older version of covey`,
});

export function failoverTestRow(
  app: string,
  { schedule, last, damage = [] }: FailoverTestState,
): FailoverTest {
  const { when = 0, node = '', took = 0, found = '', error = '' } = last ?? {};
  const { result, detail } =
    last?.comparison ?? (last ? missingComparison(node) : { result: '', detail: '' });
  const comparison = result === 'damaged' && damage.length === 0 ? 'repaired' : result;
  const everyMs = schedule?.every ?? 0;
  return { app, everyMs, when, node, tookMs: took, found, error, comparison, comparisonDetail: detail };
}

/** Returns a row for each app that has a schedule or a result. */
export function failoverTestRows(states: FailoverTestStates, apps: readonly NamedRecord[]): FailoverTest[] {
  return apps.flatMap((app) => {
    const state = failoverTestOf(states, app);
    return state.schedule || state.last ? [failoverTestRow(app.name, state)] : [];
  });
}
