import { expect, test } from 'vitest';
import { lockKey, OPERATIONS_PREFIX } from '../../../../src/app/keys.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import type { Deps } from '../../../../src/handlers/deps.ts';
import { createProgressLog, steps } from '../../../../src/handlers/operations/progress-log.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { fakePeers } from '../../../support/peers.ts';

const APP = 'shop_main.11111';
const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' } } as CallContext;
const plan = { plan: { app: APP, operation: 'deploy' } };
const step = (id: string, state: 'RUNNING' | 'DONE', detail = ''): Progress => ({
  step: { id, state, detail },
});

/** Does an operation that says these things, then ends, with the error if there is one. */
async function done(
  said: Progress[],
  { error, spoken = createProgressLog(), planOnly = false, requestId = 'id-1' } = {} as {
    error?: CoveyError;
    spoken?: ReturnType<typeof createProgressLog>;
    planOnly?: boolean;
    requestId?: string;
  },
) {
  const operation = spoken.remembered(async function* () {
    yield* said;
    if (error) throw error;
  });
  const told = Array.fromAsync(operation({ requestId, planOnly }, call));
  await (error ? expect(told).rejects.toBe(error) : told);
  return spoken;
}

test('who follows an operation gets all that counts of it, also from its middle on', async () => {
  const spoken = createProgressLog();
  const goOn = Promise.withResolvers<void>();
  const operation = spoken.remembered(async function* (): AsyncGenerator<Progress> {
    yield* [
      step('fetch', 'DONE'),
      plan,
      step('build', 'RUNNING', 'line 1'),
      step('build', 'RUNNING', 'line 2'),
    ];
    yield* [{ warning: 'one' }, { warning: 'two' }];
    await goOn.promise;
    yield* [step('build', 'DONE'), { outcome: { deployId: 'd' } }];
  });
  const own = operation({ requestId: 'id-1', planOnly: false }, call)[Symbol.asyncIterator]();
  for (let count = 0; count < 6; count += 1) await own.next();
  const followed = spoken.follow(APP, 'id-1', signal);
  const first: unknown[] = [];
  for (let count = 0; count < 5; count += 1) first.push((await followed.next()).value);
  expect(first).toEqual([
    ...[step('fetch', 'DONE'), plan, step('build', 'RUNNING', 'line 2')],
    ...[{ warning: 'one' }, { warning: 'two' }],
  ]);
  goOn.resolve();
  while (!(await own.next()).done);
  expect(await Array.fromAsync(followed)).toEqual([step('build', 'DONE'), { outcome: { deployId: 'd' } }]);
});

test('it ends with the error of the operation, and tells nobody of another app', async () => {
  const error = new CoveyError('failed', 'The build fails');
  const spoken = await done([plan], { error });
  await expect(Array.fromAsync(spoken.follow(APP, 'id-1', signal))).rejects.toBe(error);
  await expect(spoken.follow('blog_main.22222', 'id-1', signal).next()).rejects.toMatchObject({
    code: 'not-found',
    message: 'This peer has no step details for operation id-1.',
  });
});

test('a plan alone is no operation, and the same request again does not hide what was done', async () => {
  const spoken = await done([plan], { planOnly: true });
  await expect(spoken.follow(APP, 'id-1', signal).next()).rejects.toMatchObject({ code: 'not-found' });
  await done([plan, step('build', 'DONE')], { spoken });
  await done([{ outcome: { deployId: 'd' } }], { spoken });
  expect(await Array.fromAsync(spoken.follow(APP, 'id-1', signal))).toEqual([plan, step('build', 'DONE')]);
  for (let count = 0; count < 100; count += 1) await done([plan], { spoken, requestId: `next-${count}` });
  await expect(spoken.follow(APP, 'id-1', signal).next()).rejects.toMatchObject({ code: 'not-found' });
});

test('the node is asked that coordinates it, or did', async () => {
  const past = { id: 'old', coordinator: 'n2', operation: 'deploy', by: 'a', begun: 1, ended: 2 };
  const keys: Record<string, object> = {
    [`${OPERATIONS_PREFIX}${APP}`]: { operations: [{ ...past, outcome: 'done', pending: false }] },
    [lockKey(APP)]: { operation: 'deploy', node: 'n3', since: '2026-03-01T10:00:00Z', requestId: 'new' },
  };
  const deps = {
    kv: { get: async (key: string) => keys[key] && { value: JSON.stringify(keys[key]), session: 's' } },
    peer: fakePeers({
      async *Steps(node: string) {
        yield { warning: node };
      },
    }),
  } as unknown as Deps;
  const asked = (id: string) => Array.fromAsync(steps(deps)({ app: APP, id }, call));
  expect(await asked('old')).toEqual([{ warning: 'n2' }]);
  expect(await asked('new')).toEqual([{ warning: 'n3' }]);
  await expect(asked('none')).rejects.toMatchObject({ message: `There is no operation none on ${APP}.` });
});
