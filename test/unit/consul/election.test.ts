import { expect, it } from 'vitest';
import { createConsulClient } from '../../../src/consul/client.ts';

/** Makes a call that fails with each of the messages in turn, and then succeeds. */
function callFailingWith(messages: string[], options = {}) {
  const run = async () => {
    const body = messages.shift();
    if (body === undefined) return [{ headers: {} }, 'stored'];
    throw Object.assign(new Error(body), { isResponse: true, response: { statusCode: 500, body } });
  };
  return createConsulClient({ host: '127.0.0.1', port: 1 }).call(run, options);
}

const NOT_LEADER = 'rpc error making call: node is not the leader';

it('repeats a request that a former leader has rejected', async () => {
  expect(await callFailingWith([NOT_LEADER, NOT_LEADER])).toMatchObject({ body: 'stored' });
});

it.each([
  ['may have been applied', 'leadership lost while committing log', {}],
  ['has no time left', NOT_LEADER, { timeoutMs: 100 }],
])('does not repeat a request that %s', async (_, message, options) => {
  await expect(callFailingWith([message], options)).rejects.toMatchObject({ code: 'unavailable' });
});
