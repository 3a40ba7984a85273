import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../../src/app/record.ts';
import { createSnapshotAdmission } from '../../../../../src/handlers/volumes/transfers/admission.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';

const record = { repo_url: 'r', branch: 'b', master: 'node1', slave: 'node2', volumes: ['db'] };
const replica = { app: 'shop', fence: null, operation: 'o', volume: 'db', snapshot: 'db@x', from: 'node1' };

/** Sets up the receiver node2. Consul returns `value` as the app's record, or throws it. */
function receiver(value: unknown, deps: object = {}) {
  const asked: { key: string; consistent: boolean | undefined }[] = [];
  const passed: [string, number][] = [];
  const admit = createSnapshotAdmission({
    node: 'node2',
    ...deps,
    kv: {
      get: async (key, options) => {
        asked.push({ key, consistent: options?.consistent });
        if (value instanceof Error) throw value;
        if (value === undefined) return undefined;
        return { key, value: JSON.stringify(value), modifyIndex: 1, createIndex: 1 };
      },
    },
    fences: {
      pass: async (app, fence) => {
        passed.push([app, fence]);
      },
    },
  });
  return { admit, asked, passed };
}

describe('a replica', () => {
  it("is accepted from the app's master on its slave, after a consistent read of the record", async () => {
    const { admit, asked, passed } = receiver(record);
    await admit(replica);
    expect(asked).toEqual([{ key: 'app/shop', consistent: true }]);
    expect(passed).toEqual([]);
  });

  it.each<[string, unknown, string, RegExp]>([
    ['if the app has no record', undefined, 'refused', /There is no app shop/],
    [
      'if the sender is not the master',
      { ...record, master: 'node3' },
      'refused',
      /master of shop is node3, not node1/,
    ],
    [
      'if the receiver is not the replica',
      { ...record, slave: 'node3' },
      'refused',
      /^The replica of shop is node3, so node2 does not accept its data\.$/,
    ],
    ['if the app has no replica', { ...record, slave: null }, 'refused', /replica of shop is not set/],
    [
      'if the volume does not belong to the app',
      { ...record, volumes: ['x'] },
      'refused',
      /db is not a replicated/,
    ],
    ['if the record is invalid', { ...record, master: 1 }, 'invalid', /app\/shop is invalid/],
    ['if Consul is unavailable', new CoveyError('unavailable', 'no leader'), 'unavailable', /no leader/],
  ])('is rejected %s', async (_, value, code, message) => {
    await expect(receiver(value).admit(replica)).rejects.toMatchObject({
      code,
      message: expect.stringMatching(message),
    });
  });
});

it("an operation's snapshot is admitted by its fencing number, without reading the record", async () => {
  const { admit, asked, passed } = receiver(undefined);
  await admit({ ...replica, fence: 7 });
  expect(asked).toEqual([]);
  expect(passed).toEqual([['shop', 7]]);
});

it('without Consul, a replica is accepted until this node has a live volume', async () => {
  const view = () => ({ apps: [{ name: 'shop', record: parseRecord('shop', JSON.stringify(record)) }] });
  const admitWith = (isLive: boolean) =>
    receiver(new CoveyError('unavailable', 'no leader'), {
      view,
      store: { exists: async () => isLive },
    }).admit(replica);
  await expect(admitWith(false)).resolves.toBeUndefined();
  await expect(admitWith(true)).rejects.toMatchObject({ code: 'unavailable' });
});
