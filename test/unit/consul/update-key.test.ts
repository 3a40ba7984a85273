import { expect, it } from 'vitest';
import type { KvEntry } from '../../../src/consul/kv.ts';
import { updateKey } from '../../../src/consul/update-key.ts';
import { fakeKv } from '../../support/fake-kv.ts';

const { signal } = new AbortController();

it('concurrent updates of a missing key all take effect', async () => {
  const kv = fakeKv();
  const increment = (entry: KvEntry | undefined) => String(Number(entry?.value ?? 0) + 1);
  await Promise.all(Array.from({ length: 30 }, () => updateKey(kv, 'count', increment, { signal })));
  expect(kv.entries.get('count')?.value).toBe('30');
});

it('undefined writes nothing, and null deletes the key together with the other writes', async () => {
  const kv = fakeKv();
  kv.write('a', 'old');
  const options = { signal, others: [{ op: 'set', key: 'b', value: 'new' }] } as const;
  await updateKey(kv, 'a', () => undefined, options);
  expect([...kv.entries.keys()]).toEqual(['a']);
  expect(await updateKey(kv, 'a', () => null, options)).toMatchObject({ value: 'old' });
  expect([...kv.entries.keys()]).toEqual(['b']);
});

it('a failed condition on another key rejects the update without a retry', async () => {
  const kv = fakeKv();
  const others = [{ op: 'check-index', key: 'lock', index: 7 }] as const;
  await expect(updateKey(kv, 'a', () => 'new', { signal, others })).rejects.toMatchObject({
    code: 'conflict',
  });
  expect(kv.entries.size).toBe(0);
});

it('an aborted signal stops the retries', async () => {
  const kv = fakeKv();
  const change = () => {
    kv.write('a', 'concurrent');
    return 'new';
  };
  const reason = new Error('stop');
  await expect(updateKey(kv, 'a', change, { signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
});
