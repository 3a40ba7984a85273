import { expect, test } from 'vitest';
import { recordAppCall } from '../../../src/engine/operations/call-history.ts';
import { loadHistory } from '../../../src/engine/operations/log.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { withOutput } from '../../../src/lib/output-block.ts';
import { fakeKv } from '../../support/fake-kv.ts';

const call = { app: 'shop', operation: 'run', by: 'alice', begun: 1 };

function createDeps() {
  const kv = fakeKv();
  kv.write('app/shop', '{}');
  const history = (app: string) => loadHistory(kv, app, new AbortController().signal);
  return { kv, node: 'n1', logger: createLogger({ level: 'silent' }), history };
}

test('concurrent calls each get a history entry', async () => {
  const deps = createDeps();
  const summaries = [...'abcdefghij'];
  await Promise.all(summaries.map((summary) => recordAppCall(deps, { ...call, summary })));
  expect((await deps.history('shop'))?.map(({ output }) => output)).toEqual(summaries);
});

test('the entry of a failed call omits quoted output', async () => {
  const deps = createDeps();
  await recordAppCall(deps, { ...call, error: new CoveyError('failed', withOutput('It failed.', 'secret')) });
  expect(await deps.history('shop')).toMatchObject([{ outcome: 'failed', error: { message: 'It failed.' } }]);
});

test('a call on an app without a record creates no history', async () => {
  const deps = createDeps();
  await recordAppCall(deps, { ...call, app: 'destroyed' });
  expect(await deps.history('destroyed')).toBeUndefined();
});
