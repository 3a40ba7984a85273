import { expect, it, onTestFinished } from 'vitest';
import type { ConsulClient } from '../../../src/consul/client.ts';
import { createKv } from '../../../src/consul/kv.ts';
import { consul, kv, useConsul } from '../../support/consul-fixture.ts';

useConsul();

it('a watch on a prefix without keys stops returning for unrelated writes, and still sees its first key', async () => {
  let requests = 0;
  const call: ConsulClient['call'] = (run, options) => {
    requests += 1;
    return consul.client.call(run, options);
  };
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  const watching = createKv({ ...consul.client, call }, { dampsEmptyWatches: true });
  const watch = watching.watch('covey/empty/', stopping.signal)[Symbol.asyncIterator]();
  expect((await watch.next()).value.entries).toEqual([]);
  const next = watch.next();

  let counter = 0;
  async function requestsDuringWrites(): Promise<number> {
    const before = requests;
    for (let write = 0; write < 20; write++) await kv.put('covey/lease/n1', String(counter++));
    return requests - before;
  }
  expect(await requestsDuringWrites()).toBeGreaterThan(0);
  await expect.poll(requestsDuringWrites, { timeout: 20_000 }).toBe(0);

  await kv.put('covey/empty/first', '');
  expect((await next).value.entries).toMatchObject([{ key: 'covey/empty/first' }]);
});
