import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { identify } from '../../../src/app/identity.ts';
import { lockKey } from '../../../src/app/keys.ts';
import { type ConsulClient, createConsulClient } from '../../../src/consul/client.ts';
import { createKv, type Kv } from '../../../src/consul/kv.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { until } from '../../support/consul.ts';
import { consul, kv as plain, useConsul } from '../../support/consul-fixture.ts';
import { startStrictConsul } from '../../support/strict-consul.ts';

useConsul();

let strict: Awaited<ReturnType<typeof startStrictConsul>>;
let client: ConsulClient;
let kv: Kv;

beforeAll(async () => {
  strict = await startStrictConsul(consul.port);
  client = createConsulClient({ host: '127.0.0.1', port: strict.port });
  kv = createKv(client);
});
afterAll(() => {
  client.close();
  strict.stop();
});

const NAMES = [
  ['a tag with a plus', identify('ssh://git@git.example.com/shop.git', 'v1.2.0+3').name],
  ['a repository with a tilde and a space', identify('https://git.example.com/~ann/my shop', 'master').name],
  ['a repository with non-ASCII letters', identify('git@git.example.com:läden', 'master').name],
  ['percent signs', identify('https://git.example.com/a%2fb%20c', 'master').name],
  ['dots', 'shop..old//x/./y'],
] as const;

describe.each(NAMES)(
  'with a Consul that restricts keys in paths, the key of an app named after %s',
  (_, name) => {
    const key = `app/${name}`;

    it('can be written, read, listed and removed', async () => {
      expect(await kv.get(key)).toBeUndefined();
      const index = await kv.put(key, 'übung');
      const written = { key, value: 'übung', modifyIndex: index, createIndex: index };
      expect(await kv.get(key, { consistent: true })).toEqual(written);
      expect(await kv.list(key)).toEqual([written]);
      expect(await kv.list('app/')).toEqual([written]);
      expect(await kv.remove(key, index + 1)).toBe(false);
      expect(await kv.remove(key, index)).toBe(true);
      await kv.put(key, '');
      expect((await kv.get(key))?.value).toBe('');
      expect(await kv.remove(key)).toBe(true);
      expect(await plain.list('app/')).toEqual([]);
    });

    it('can be locked and waited for', async () => {
      const locks = createLocks(client);
      const holder = (requestId: string) => ({ node: 'node1', requestId, operation: 'deploy', since: '' });
      const { signal } = new AbortController();
      const first = await locks.acquire(lockKey(name), holder('1'), { wait: false, signal });
      expect(await locks.holder(lockKey(name))).toMatchObject({ requestId: '1' });
      await expect(locks.acquire(lockKey(name), holder('2'), { wait: false, signal })).rejects.toMatchObject({
        code: 'locked',
      });
      let isWaiting = false;
      const onWaiting = () => {
        isWaiting = true;
      };
      const second = locks.acquire(lockKey(name), holder('3'), { wait: true, signal, onWaiting });
      await until(() => isWaiting);
      await first.release();
      await (await second).release();
      expect(await locks.holder(lockKey(name))).toBeUndefined();
    });
  },
);

it('a watch yields only its own keys, even if others share their path-safe prefix', async () => {
  const stop = new AbortController();
  const seen: string[][] = [];
  const done = (async () => {
    for await (const { entries } of kv.watch('hold/a+b', stop.signal))
      seen.push(entries.map(({ key }) => key));
  })();
  await until(() => seen.length === 1);
  await kv.put('hold/a-b', '');
  await kv.put('hold/a+b', '');
  await until(() => seen.length === 2);
  stop.abort();
  await done;
  expect(seen).toEqual([[], ['hold/a+b']]);
});

it('no request in this file used a path that Consul rejects', () => {
  expect(strict.refused).toEqual([]);
});
