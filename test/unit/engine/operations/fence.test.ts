import { beforeEach, describe, expect, it } from 'vitest';
import { revokeLease } from '../../../../src/engine/operations/revoke-lease.ts';
import { type Lease, parseLease } from '../../../../src/lease/value.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createVirtualConsul, type VirtualConsul } from '../../../support/virtual-consul.ts';
import { createVirtualTime, type VirtualTime } from '../../../support/virtual-time.ts';

const key = 'covey/lease/node1';
const fence = { app: 'app', holder: 'node1', incarnation: 'a', counter: 3, notBefore: 0 };
const signal = new AbortController().signal;
let time: VirtualTime;
let consul: VirtualConsul;

beforeEach(() => {
  time = createVirtualTime();
  consul = createVirtualConsul(time, () => 0.5, { slow: 0, lossy: 0 });
});

async function put(lease: Partial<Lease>): Promise<void> {
  const index = consul.entries()[0]?.modifyIndex ?? 0;
  const value = JSON.stringify({ incarnation: 'a', counter: 3, apps: ['app'], guarded: true, ...lease });
  const written = consul.from(() => false).transaction([{ op: 'cas', key, value, index }]);
  await time.runTo(time.now() + 100);
  await written;
}

const unseen = { lease: () => undefined };

async function revoke(
  node: string,
  more: {
    guard?: { session: string };
    seenAfter?: number;
    promisedMs?: number;
    observed?: Partial<Lease>;
  } = {},
): Promise<unknown> {
  const lock = consul.lock(() => false) ?? {
    guard: { op: 'check-session', key: 'lock', session: 'gone' } as const,
  };
  const guard = more.guard ? { op: 'check-session' as const, key: 'lock', ...more.guard } : lock.guard;
  const kv = consul.from(() => false) as Parameters<typeof revokeLease>[0]['kv'];
  const { seenAfter } = more;
  const seen = {
    lease: { incarnation: 'a', counter: 3, apps: [], guarded: true, ...more.observed },
    silentFor: 9_000,
    hasChanged: true,
  };
  const memory = seenAfter === undefined ? unseen : { lease: () => ({ ...seen, seenAfter }) };
  const revoking = revokeLease(
    { kv, node, memory, time, withdraw: async () => more.promisedMs ?? 0 },
    { key: 'lock', guard },
    fence,
    signal,
  ).then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  await time.runTo(time.now() + 1_000);
  return revoking;
}

const lease = () => parseLease(consul.entries()[0]?.value ?? '');

describe('the lease of a lost master', () => {
  it('is revoked with a new index, so that its renewal fails', async () => {
    await put({});
    const index = consul.entries()[0]?.modifyIndex;
    expect(await revoke('node2')).toBeUndefined();
    expect(lease()).toMatchObject({ counter: 3, taken_by: 'node2', takes: 1 });
    expect(consul.entries()[0]?.modifyIndex).not.toBe(index);
  });

  it('can be revoked again for another app', async () => {
    await put({ taken_by: 'node3', takes: 1 });
    expect(await revoke('node2')).toBeUndefined();
    expect(lease()).toMatchObject({ taken_by: 'node2', takes: 2 });
  });

  it.each([1_000, 8_000])(
    'is not revoked at %i ms before notBefore, nor if it is renewed by then',
    async (earlyMs) => {
      await put({});
      await time.runTo(9_000 - earlyMs);
      const kv = consul.from(() => false) as Parameters<typeof revokeLease>[0]['kv'];
      const lock = { key: 'lock', ...consul.lock(() => false) } as Parameters<typeof revokeLease>[1];
      const revoking = revokeLease(
        { kv, node: 'node2', memory: unseen, time, withdraw: async () => 0 },
        lock,
        { ...fence, notBefore: 9_000 },
        signal,
      );
      const refused = expect(revoking).rejects.toThrow('node1 has renewed its lease');
      await time.runTo(8_900);
      expect(lease()?.taken_by).toBeUndefined();
      await put({ counter: 4 });
      await time.runTo(10_000);
      await refused;
    },
  );

  it.each<[string, Partial<Lease>]>([
    ['was renewed', { counter: 4 }],
    ['belongs to another incarnation of the peer', { incarnation: 'b' }],
  ])('is not revoked if it %s', async (_label, more) => {
    await put(more);
    expect(await revoke('node2')).toMatchObject({
      code: 'refused',
      message: 'node1 has renewed its lease, so it is not lost.',
    });
    expect(lease()?.taken_by).toBeUndefined();
  });

  it('is not revoked if the machine was seen alive after its apps should have stopped', async () => {
    await put({});
    expect(await revoke('node2', { seenAfter: 5_001 })).toMatchObject({
      code: 'refused',
      message:
        'node1 has stopped renewing its lease but was seen alive afterwards, so the app may still be running there.',
    });
    expect(lease()?.taken_by).toBeUndefined();
  });

  it('is revoked if the machine was last seen no later than the deadline to stop its apps', async () => {
    await put({});
    expect(await revoke('node2', { seenAfter: 5_000 })).toBeUndefined();
  });

  it('is not revoked while a confirmation by this node is valid', async () => {
    await put({});
    expect(await revoke('node2', { promisedMs: 1 })).toMatchObject({ code: 'refused' });
    expect(lease()?.taken_by).toBeUndefined();
  });

  it('is not revoked if it does not exist', async () => {
    expect(await revoke('node2')).toMatchObject({ code: 'refused' });
  });

  it("is not revoked by an operation that has lost the app's lock", async () => {
    await put({});
    const refused = await revoke('node2', { guard: { session: 'of another' } });
    expect(refused).toBeInstanceOf(CoveyError);
    expect(lease()?.taken_by).toBeUndefined();
  });
});

describe('the lease of a master that hands the app over', () => {
  const observed = { released: { app: 'Docker is not responding' } };

  it('stays valid for its other apps', async () => {
    await put({ ...observed, counter: 9 });
    expect(await revoke('node2', { observed, seenAfter: 0 })).toBeUndefined();
    expect(lease()?.taken_by).toBeUndefined();
  });

  it('stops the failover if the master has cancelled the handover', async () => {
    await put({ released: { other: 'Docker is not responding' } });
    expect(await revoke('node2', { observed, seenAfter: 0 })).toMatchObject({ code: 'refused' });
  });
});
