import { expect, it, vi } from 'vitest';
import type { OperationDraft } from '../../../../src/app/history.ts';
import type { Kv } from '../../../../src/consul/kv.ts';
import {
  joinObservers,
  type OperationEvent,
  openOperationLog,
} from '../../../../src/engine/operations/log.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';

const request = { app: 'shop', kind: 'deploy', requestId: 'r1', by: 'alice' } as const;

function makeObserver() {
  const events: OperationEvent[] = [];
  return { events, observer: { operation: (event: OperationEvent) => void events.push(event) } };
}

/** Returns a function that logs one operation, and the events and writes that result. */
function makeLogs() {
  const { events, observer } = makeObserver();
  const written: string[] = [];
  const values: string[] = [];
  const kv: Pick<Kv, 'get' | 'transaction'> = {
    get: async () => undefined,
    transaction: async (ops) => {
      written.push(...ops.map(({ op, key }) => `${op} ${key}`));
      for (const op of ops) if ('value' in op) values.push(`${op.value}`);
      return { ok: true, indexes: new Map() };
    },
  };
  const deps = { kv: kv as Kv, node: 'n1', observer, logger: createLogger({ level: 'silent' }) };
  const lock = { key: 'lock', fence: 1, guard: { op: 'check-session', key: 'lock', session: 's' } } as const;
  const log = async (
    overrides: Partial<Parameters<typeof openOperationLog>[1]>,
    {
      failure,
      places,
      isLeft = false,
    }: { failure?: CoveyError; places?: Pick<OperationDraft, 'from' | 'to'>; isLeft?: boolean } = {},
  ) => {
    const opened = openOperationLog(deps, { ...request, ...overrides }, { lock, begun: 1 });
    if (places) opened.plan({ app: 'shop', operation: 'deploy', steps: [], warnings: [] }, places);
    await opened.end(failure, isLeft);
  };
  return { events, written, values, log };
}

it('rewrites the journal of an unfinished operation if Consul has lost it', async () => {
  const { values, log } = makeLogs();
  await log({}, { isLeft: true });
  await vi.waitFor(() => expect(values.join()).toContain('"anew":true'));
});

it('emits an event when an operation starts, and one with the outcome when it finishes', async () => {
  const { events, log } = makeLogs();
  await log({});
  await log({}, { failure: new CoveyError('failed', 'no image') });
  await log({}, { failure: new CoveyError('cancelled', 'Ctrl-C') });
  expect(events).toMatchObject([
    { ...request, phase: 'started' },
    { ...request, phase: 'done', durationMs: expect.any(Number) },
    { phase: 'started' },
    { ...request, phase: 'failed', error: { message: 'no image' } },
    { phase: 'started' },
    { phase: 'cancelled' },
  ]);
});

it('reports a deploy to another master as a move, and one from the replica as a takeover', async () => {
  const { events, log } = makeLogs();
  const places = { from: { master: 'node1', slave: null }, to: { master: 'node2', slave: null } };
  await log({}, { places });
  await log({ isTakeover: true }, { places });
  await log({ kind: 'destroy' });
  expect(events.map(({ kind, phase }) => `${kind} ${phase}`)).toEqual([
    'deploy started',
    'move done',
    'takeover started',
    'takeover done',
    'destroy started',
    'destroy done',
  ]);
});

it('reports a deploy for newer images as an update, in events and in the history', async () => {
  const { events, values, log } = makeLogs();
  await log({ isUpdate: true }, { places: {} });
  expect(events.map(({ kind }) => kind)).toEqual(['update', 'update']);
  expect(values.at(-1)).toContain('"operation":"update"');
});

it('a dry run emits no events and writes nothing', async () => {
  const { events, written, log } = makeLogs();
  await log({ dryRun: true }, { failure: new CoveyError('failed', 'no image') });
  expect([events, written]).toEqual([[], []]);
  await log({}, { failure: new CoveyError('failed', 'no image') });
  expect(written).toEqual(['check-session lock', 'cas covey/history/shop']);
});

it("an observer's error is logged, and affects neither other observers nor the operation", async () => {
  const { events, observer } = makeObserver();
  const logged = Promise.withResolvers<string>();
  const broken = {
    operation: () => {
      throw new Error('full');
    },
  };
  const both = joinObservers([broken, observer], {
    warn: ((message: string) => logged.resolve(message)) as never,
  });
  both.operation({ ...request, phase: 'started' });
  expect(await logged.promise).toBe('Cannot report an operation on shop to metrics or webhooks: full');
  expect(events).toHaveLength(1);
});
