import { beforeEach, describe, expect, it } from 'vitest';
import { createLeaseObserver, type LeaseObserver } from '../../../src/lease/observer.ts';
import { formatLease, type Lease, parseLease } from '../../../src/lease/value.ts';

const LEASE_PROMISE_MS = 9_500;

const lease: Lease = { incarnation: 'a', counter: 1, apps: ['app'], guarded: true };
const entries = (more: Partial<Lease> = {}) => [
  { key: 'covey/lease/node1', value: formatLease({ ...lease, ...more }) },
];

let now = 0;
let observer: LeaseObserver;
beforeEach(() => {
  now = 1_000;
  observer = createLeaseObserver(() => now);
});

describe('an observed lease', () => {
  it('reports the time since its last observed renewal', () => {
    observer.updateLeases(entries());
    now = 3_000;
    expect(observer.leaseOf('node1')).toEqual({
      lease,
      silentFor: 2_000,
      hasChanged: false,
      isNew: false,
      seenAfter: 0,
    });
    observer.updateLeases(entries({ counter: 2 }));
    now = 3_500;
    expect(observer.leaseOf('node1')).toMatchObject({ silentFor: 500, hasChanged: true });
  });

  it('is also renewed by a new incarnation of the peer, from its second write on', () => {
    observer.updateLeases(entries());
    now = 3_000;
    observer.updateLeases(entries({ incarnation: 'b' }));
    expect(observer.leaseOf('node1')).toMatchObject({ silentFor: 0, hasChanged: false });
    observer.updateLeases(entries({ incarnation: 'b', counter: lease.counter + 1 }));
    expect(observer.leaseOf('node1')).toMatchObject({ silentFor: 0, hasChanged: true });
  });

  it('is not renewed by a node that takes it over', () => {
    observer.updateLeases(entries());
    now = 9_000;
    observer.updateLeases(entries({ taken_by: 'node2', takes: 1 }));
    expect(observer.leaseOf('node1')).toMatchObject({ silentFor: 8_000, lease: { taken_by: 'node2' } });
  });

  it('is forgotten if it is deleted or unreadable', () => {
    observer.updateLeases(entries());
    observer.updateLeases([{ key: 'covey/lease/node1', value: '{' }]);
    expect(observer.leaseOf('node1')).toBeUndefined();
    observer.updateLeases(entries());
    observer.updateLeases([]);
    expect(observer.leaseOf('node1')).toBeUndefined();
    expect(parseLease('{"incarnation":"a"}')).toBeUndefined();
  });
});

it('signs of life are measured from the last renewal, and an older one does not replace a newer one', () => {
  observer.updateLeases(entries());
  observer.markAlive('node1', 500);
  expect(observer.leaseOf('node1')?.seenAfter).toBe(0);
  observer.markAlive('node1', 8_000);
  observer.markAlive('node1', 7_000);
  observer.markAlive('node2', 9_000);
  expect(observer.leaseOf('node1')?.seenAfter).toBe(7_000);
  observer.updateLeases(entries({ counter: 2 }));
  expect(observer.leaseOf('node1')?.seenAfter).toBe(0);
});

it('a confirmation rules out the failover of an app with a longer term for longer', () => {
  observer.confirm('node1');
  now += LEASE_PROMISE_MS;
  expect([observer.withdraw('node1'), observer.withdraw('node1', 60_000)]).toEqual([0, 50_000]);
});

it('a confirmation rules out a failover for its duration, and a failover changes the epoch', () => {
  now += LEASE_PROMISE_MS - 1;
  expect(observer.withdraw('node1'), 'the previous peer may have made a promise').toBe(1);
  const epoch = observer.confirm('node1');
  now += LEASE_PROMISE_MS - 1;
  expect([observer.withdraw('node1'), observer.confirm('node1')]).toEqual([1, epoch]);
  now += LEASE_PROMISE_MS;
  expect(observer.withdraw('node1')).toBe(0);
  expect(observer.confirm('node1')).not.toBe(epoch);
});

it.each([
  ['an earlier counter', { incarnation: 'a', counter: 2 }],
  ['another run of the peer', { incarnation: 'earlier', counter: 900 }],
])('a lease with %s is no renewal, because a Consul backup may have restored it', (_, restored) => {
  const show = (lease: object) =>
    observer.updateLeases([
      { key: 'covey/lease/node1', value: JSON.stringify({ apps: ['a'], guarded: true, ...lease }) },
    ]);
  for (const counter of [7, 8]) show({ incarnation: 'a', counter });
  expect(observer.leaseOf('node1')?.hasChanged).toBe(true);
  show(restored);
  expect(observer.leaseOf('node1')?.hasChanged).toBe(false);
});
