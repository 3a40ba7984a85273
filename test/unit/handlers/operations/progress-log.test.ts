import { mkdtemp, readdir, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { namedAppSource } from '../../../../src/app/identity.ts';
import { lockKey, OPERATIONS_PREFIX } from '../../../../src/app/keys.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import { openProgressFiles } from '../../../../src/handlers/operations/progress-files.ts';
import { createProgressLog, stepsHandler } from '../../../../src/handlers/operations/progress-log.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const APP = 'shop_main.11111';
const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' } } as CallContext;
const plan = { plan: { app: APP, operation: 'deploy' } };
const step = (id: string, state: 'RUNNING' | 'DONE', detail = ''): Progress => ({
  step: { id, state, detail },
});

let stateDir: string;
let logged: string[];
beforeEach(async () => {
  stateDir = await mkdtemp(join(tmpdir(), 'covey-progress-'));
  logged = [];
  return () => rm(stateDir, { recursive: true });
});
const openLog = () =>
  createProgressLog(openProgressFiles(stateDir, { error: (text) => void logged.push(String(text)) }, 3));
const storedFile = async () =>
  join(stateDir, 'progress', (await readdir(join(stateDir, 'progress')))[0] ?? '');

/**
 * Runs an operation that yields these messages and then throws `error`, if set. Returns the log.
 */
async function runOperation(
  messages: Progress[],
  { error, log = openLog(), planOnly = false, requestId = 'id-1' } = {} as {
    error?: CoveyError;
    log?: ReturnType<typeof createProgressLog>;
    planOnly?: boolean;
    requestId?: string;
  },
) {
  const operation = log.withProgressLog(async function* () {
    yield* messages;
    if (error) throw error;
  });
  const progress = Array.fromAsync(operation({ requestId, planOnly }, call));
  await (error ? expect(progress).rejects.toBe(error) : progress);
  return log;
}

test('a client that joins midway gets the steps and the output so far, and then the rest', async () => {
  const log = openLog();
  const resume = Promise.withResolvers<void>();
  const operation = log.withProgressLog(async function* (): AsyncGenerator<Progress> {
    yield* [
      step('fetch', 'DONE'),
      plan,
      step('build', 'RUNNING', 'line 1'),
      step('build', 'RUNNING', 'line 2'),
    ];
    yield* [{ warning: 'one' }, { warning: 'two' }];
    await resume.promise;
    yield* [step('build', 'DONE'), { outcome: { deployId: 'd' } }];
  });
  const own = operation({ requestId: 'id-1', planOnly: false }, call)[Symbol.asyncIterator]();
  for (let count = 0; count < 6; count += 1) await own.next();
  const followed = log.follow(APP, 'id-1', signal);
  const first: unknown[] = [];
  for (let count = 0; count < 6; count += 1) first.push((await followed.next()).value);
  expect(first).toEqual([
    ...[step('fetch', 'DONE'), plan, step('build', 'RUNNING', 'line 1'), step('build', 'RUNNING', 'line 2')],
    ...[{ warning: 'one' }, { warning: 'two' }],
  ]);
  resume.resolve();
  while (!(await own.next()).done);
  expect(await Array.fromAsync(followed)).toEqual([step('build', 'DONE'), { outcome: { deployId: 'd' } }]);
});

test("rethrows the operation's error, and does not find the operation under another app", async () => {
  const error = new CoveyError('failed', 'The build fails', { hint: 'Fix it.' });
  const log = await runOperation([plan], { error });
  await expect(Array.fromAsync(log.follow(APP, 'id-1', signal))).rejects.toEqual(error);
  await expect(log.follow('blog_main.22222', 'id-1', signal).next()).rejects.toMatchObject({
    code: 'not-found',
    message: 'This peer has no step details for operation id-1.',
  });
});

test('retains no dry run, ignores a repeated request, and drops the oldest operation beyond the limit', async () => {
  const log = await runOperation([plan], { planOnly: true });
  await expect(log.follow(APP, 'id-1', signal).next()).rejects.toMatchObject({ code: 'not-found' });
  await runOperation([plan, step('build', 'DONE')], { log });
  await runOperation([{ outcome: { deployId: 'd' } }], { log });
  expect(await Array.fromAsync(log.follow(APP, 'id-1', signal))).toEqual([plan, step('build', 'DONE')]);
  await utimes(await storedFile(), 1, 1);
  for (let count = 0; count < 3; count += 1) await runOperation([plan], { log, requestId: `next-${count}` });
  await expect(log.follow(APP, 'id-1', signal).next()).rejects.toMatchObject({ code: 'not-found' });
});

test('a restarted peer has the last 1,000 lines of output, each truncated to 500 characters', async () => {
  const lines = Array.from({ length: 1_200 }, (_, at) => step('build', 'RUNNING', `line ${at}`));
  await runOperation([plan, ...lines, step('build', 'RUNNING', 'x'.repeat(900)), step('build', 'DONE')]);
  expect(await Array.fromAsync(openLog().follow(APP, 'id-1', signal))).toEqual([
    plan,
    ...lines.slice(-999),
    step('build', 'RUNNING', 'x'.repeat(500)),
    step('build', 'DONE'),
  ]);
});

test('retains a build that fails before the plan, and sends its error as a message on request', async () => {
  const line = step('build', 'RUNNING', 'no such package');
  const log = openLog();
  const deploy = log.withProgressLog(async function* () {
    yield line;
    throw new CoveyError('failed', 'The build failed.');
  });
  const request = { requestId: 'id-1', planOnly: false, ...namedAppSource('shop') };
  await expect(Array.fromAsync(deploy(request, call))).rejects.toThrow('The build failed.');
  expect(await Array.fromAsync(log.follow('shop', 'id-1', signal, true))).toEqual([
    line,
    { failure: { code: 'failed', message: 'The build failed.', hint: '' } },
  ]);
});

test('a corrupt file is logged, and its operation has no details', async () => {
  const log = await runOperation([plan]);
  await writeFile(await storedFile(), '{');
  await expect(log.follow(APP, 'id-1', signal).next()).rejects.toMatchObject({ code: 'not-found' });
  expect(logged).toEqual([expect.stringContaining('is corrupt')]);
});

test('an operation succeeds although its steps cannot be stored', async () => {
  await writeFile(join(stateDir, 'progress'), '');
  await runOperation([plan]);
  expect(logged).toEqual([expect.stringContaining('Cannot store the steps')]);
});

test('streams the steps from the node that coordinates or coordinated the operation', async () => {
  const past = { id: 'old', coordinator: 'n2', operation: 'deploy', by: 'a', begun: 1, ended: 2 };
  const keys: Record<string, object> = {
    [`${OPERATIONS_PREFIX}${APP}`]: { operations: [{ ...past, outcome: 'done', pending: false }] },
    [lockKey(APP)]: { operation: 'deploy', node: 'n3', since: '2026-03-01T10:00:00Z', requestId: 'new' },
  };
  const deps = fakeContext({
    kv: { get: async (key: string) => keys[key] && { value: JSON.stringify(keys[key]), session: 's' } },
    peer: fakePeers({
      async *Steps(node: string) {
        yield { warning: node };
      },
    }),
  });
  const stepsOf = (id: string) => Array.fromAsync(stepsHandler(deps)({ app: APP, id }, call));
  expect(await stepsOf('old')).toEqual([{ warning: 'n2' }]);
  expect(await stepsOf('new')).toEqual([{ warning: 'n3' }]);
  await expect(stepsOf('none')).rejects.toMatchObject({ message: `There is no operation none on ${APP}.` });
});
