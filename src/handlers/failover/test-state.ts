import { z } from 'zod';
import { FAILOVER_TEST_PREFIX, parseKeyValue } from '../../app/keys.ts';
import type { NamedRecord } from '../../app/record.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import { updateKey } from '../../consul/update-key.ts';
import type { FailoverTest } from '../../generated/covey/v1/FailoverTest.ts';
import { unlessInvalid } from '../../lib/errors.ts';

/** The value of `covey/failover-tests/APP`. Times are Unix milliseconds. */
const stateSchema = z.looseObject({
  /** The `created_at` of the app. A destroy by an older peer leaves the key behind. */
  created_at: z.number().nullish(),
  /** The interval of scheduled tests in milliseconds, and when it was set. */
  schedule: z.looseObject({ every: z.number().positive(), since: z.number() }).optional(),
  /** The last test. It has `took` and `found` if it passed, and `error` otherwise. */
  last: z
    .looseObject({
      when: z.number(),
      node: z.string(),
      took: z.number().optional(),
      found: z.string().optional(),
      error: z.string().optional(),
    })
    .optional(),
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

/** Returns an app's state, which is empty if the key belongs to an earlier app with the same name. */
export function failoverTestOf(states: FailoverTestStates, { name, record }: NamedRecord): FailoverTestState {
  const state = states.get(name);
  return state && (state.created_at ?? 0) === (record.created_at ?? 0) ? state : {};
}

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

export function failoverTestRow(app: string, { schedule, last }: FailoverTestState): FailoverTest {
  const { when = 0, node = '', took = 0, found = '', error = '' } = last ?? {};
  return { app, everyMs: schedule?.every ?? 0, when, node, tookMs: took, found, error };
}

/** Returns a row for each app that has a schedule or a result. */
export function failoverTestRows(states: FailoverTestStates, apps: readonly NamedRecord[]): FailoverTest[] {
  return apps.flatMap((app) => {
    const state = failoverTestOf(states, app);
    return state.schedule || state.last ? [failoverTestRow(app.name, state)] : [];
  });
}
