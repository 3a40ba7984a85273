import { describe, expect, it } from 'vitest';
import { MIN_FAILOVER_DELAY_MS } from '../../../src/app/definition/takeover.ts';
import {
  decideFailover,
  type FailoverSituation,
  failoverDelayMs,
  failoverObstacle,
} from '../../../src/lease/decision.ts';
import {
  DEFAULT_LEASE_TERM_MS,
  freezeDelayMs,
  LEASE_RENEW_INTERVAL_MS,
  LEASE_RENEW_TIMEOUT_MS,
  LEASE_UNGUARDED_AFTER_MS,
  promiseMs,
  renewalGapMs,
  WATCHDOG_SLACK_MS,
} from '../../../src/lease/timing.ts';

const lease = { covers: true, guarded: true, silentFor: 10_000, hasChanged: true, seenAfter: 500 };
const lost: FailoverSituation = {
  master: 'node1',
  after: 10_000,
  maxAge: 3_600_000,
  isConsulReachable: true,
  state: 'failed',
  reachedBy: [],
  lease,
  unfinishedOn: undefined,
  volumes: [{ volume: 'db', age: 60_000 }],
};

describe('the slave takes over', () => {
  it.each<[string, Partial<FailoverSituation>]>([
    ['from a lost master', {}],
    ['with a replica of exactly the maximum age', { volumes: [{ volume: 'db', age: 3_600_000 }] }],
    ['an app without volumes', { volumes: [] }],
    [
      'if the master outlived its last renewal by exactly the limit',
      { lease: { ...lease, seenAfter: LEASE_UNGUARDED_AFTER_MS } },
    ],
  ])('%s', (_label, more) => {
    expect(decideFailover({ ...lost, ...more })).toEqual({ verdict: 'take over' });
    expect(failoverObstacle({ ...lost, ...more })).toBeUndefined();
  });
});

describe('from a master that still responds, the slave takes over', () => {
  const alive = { ...lost, state: 'alive', reachedBy: ['node3'] } as const;
  const stopped = { ...lease, guarded: false, released: true };
  const watched = { ...lease, watched: true, seenAfter: 20_000, silentFor: 21_000 };

  it.each<[string, Partial<FailoverSituation>, string]>([
    ['once the watchdog has killed the app', { lease: watched }, 'take over'],
    [
      'once the master has released the app',
      { lease: { ...lease, released: true, silentFor: 0 } },
      'take over',
    ],
    ['5 minutes after Docker was stopped', { lease: { ...stopped, silentFor: 296_000 } }, 'take over'],
    ['not while a stopped Docker may return', { lease: { ...stopped, silentFor: 295_999 } }, 'wait'],
    [
      'not before a delay that is longer than that',
      { lease: { ...stopped, silentFor: 300_000 }, after: 600_000 },
      'wait',
    ],
    [
      'not if the stop may be from a backup',
      { lease: { ...stopped, silentFor: 300_000, hasChanged: false } },
      'refuse',
    ],
    ['not while the master may recover', { lease: { ...watched, silentFor: 20_999 } }, 'wait'],
    ['not before a longer delay of the app', { lease: watched, after: 60_000 }, 'wait'],
    ['not without a watchdog', { lease: { ...watched, watched: false } }, 'wait'],
    ['not if the peer was stopped deliberately', { lease: { ...watched, guarded: false } }, 'wait'],
    ['not if the lease may be from a backup', { lease: { ...watched, hasChanged: false } }, 'refuse'],
    ['not without a replica', { lease: watched, volumes: [{ volume: 'db', age: null }] }, 'refuse'],
  ])('%s', (_label, more, verdict) => {
    expect(decideFailover({ ...alive, ...more }).verdict).toBe(verdict);
  });
});

describe('the slave waits', () => {
  it.each<[string, Partial<FailoverSituation>, string]>([
    ['while Consul is unreachable', { isConsulReachable: false }, 'Consul is unreachable'],
    ['if the master is not a Consul member', { state: undefined }, 'node1 is not a Consul member'],
    ['while the master is alive', { state: 'alive' }, 'node1 is alive'],
    [
      'while another peer can reach the master',
      { reachedBy: ['node2', 'node3'] },
      'node2, node3 can still reach node1, although Consul reports it as failed',
    ],
    [
      'until the head start before the failover delay',
      { lease: { ...lease, silentFor: 5_999 } },
      'node1 has been unreachable for 5 s of the required 10 s',
    ],
    [
      'for the failover delay that the app specifies',
      { after: 60_000, lease: { ...lease, silentFor: 30_000 } },
      'node1 has been unreachable for 30 s of the required 1 min',
    ],
  ])('%s', (_label, more, why) => {
    expect(decideFailover({ ...lost, ...more })).toEqual({ verdict: 'wait', why });
  });
});

describe('the slave leaves the decision to an operator', () => {
  it.each<[string, Partial<FailoverSituation>, string]>([
    [
      'if the master has left the cluster',
      { state: 'left' },
      'node1 was removed from the cluster deliberately',
    ],
    [
      'if the master has no lease',
      { lease: undefined },
      'node1 has no lease, so it might not stop the app when it is cut off',
    ],
    [
      'if the lease does not cover the app',
      { lease: { ...lease, covers: false } },
      'the lease of node1 does not cover the app',
    ],
    [
      "if the master's peer was stopped deliberately",
      { lease: { ...lease, guarded: false } },
      'the peer of node1 was stopped deliberately, so the app may still be running there',
    ],
    [
      'if this node has not seen a renewal since it started',
      { lease: { ...lease, hasChanged: false } },
      'this node has not seen node1 renew its lease: its own peer has started since',
    ],
    [
      'if the lease was created or restored after its last renewal',
      { lease: { ...lease, hasChanged: false, isNew: true } },
      'the lease of node1 is new and has not been renewed yet',
    ],
    [
      "if the master's peer died before its node",
      { lease: { ...lease, seenAfter: 7_000 } },
      'node1 was still alive 7 s after its last lease renewal, so only its peer may have failed and the app may still be running there',
    ],
    [
      'if an unfinished operation has started the app on an unreachable node',
      { unfinishedOn: 'node3' },
      'an unfinished operation may have left the app running on node3',
    ],
    ['if a volume has no replica', { volumes: [{ volume: 'db', age: null }] }, 'volume db has no replica'],
    [
      'if a replica is damaged',
      { volumes: [{ volume: 'db', age: 0, isDamaged: true }] },
      'the replica of volume db is damaged',
    ],
    [
      'if a replica is too old',
      {
        volumes: [
          { volume: 'db', age: 7_200_000 },
          { volume: 'files', age: null },
        ],
      },
      'the replica of volume db is 2 h old, and the limit is 1 h; volume files has no replica',
    ],
  ])('%s', (_label, more, why) => {
    expect(decideFailover({ ...lost, ...more })).toEqual({ verdict: 'refuse', why });
    expect(failoverObstacle({ ...lost, ...more })).toBe(why);
  });
});

describe('while the master is alive, failoverObstacle reports', () => {
  const alive: FailoverSituation = {
    ...lost,
    state: 'alive',
    reachedBy: ['node3'],
    lease: { ...lease, silentFor: 1_000 },
  };

  it.each<[string, Partial<FailoverSituation>, string | undefined]>([
    ['nothing if a failover would succeed', {}, undefined],
    ['a missing replica', { volumes: [{ volume: 'db', age: null }] }, 'volume db has no replica'],
    [
      'a peer that was stopped deliberately',
      { lease: { ...lease, guarded: false, silentFor: 60_000 } },
      'the peer of node1 was stopped deliberately, so the app may still be running there',
    ],
    [
      'a peer that no longer renews its lease',
      { lease: { ...lease, silentFor: 11_000 } },
      'node1 is alive, but does not renew its lease',
    ],
  ])('%s', (_label, more, why) => {
    expect(failoverObstacle({ ...alive, ...more })).toBe(why);
  });
});

/** Compares every combination of inputs with the conditions in the documentation. */
it('without a watchdog, the slave takes over if and only if all conditions hold', () => {
  const both = [true, false];
  let takeovers = 0;
  for (const isConsulReachable of both)
    for (const state of ['alive', 'failed', 'left', undefined] as const)
      for (const reachedBy of [[], ['node3']])
        for (const covers of both)
          for (const guarded of both)
            for (const hasChanged of both)
              for (const silentFor of [0, 5_999, 6_000, 90_000])
                for (const seenAfter of [0, LEASE_UNGUARDED_AFTER_MS, LEASE_UNGUARDED_AFTER_MS + 1])
                  for (const unfinishedOn of [undefined, 'node3'])
                    for (const age of [null, 0, 3_600_000, 3_600_001]) {
                      const leaseState = { covers, guarded, hasChanged, silentFor, seenAfter };
                      const { verdict } = decideFailover({
                        ...lost,
                        isConsulReachable,
                        state,
                        reachedBy,
                        unfinishedOn,
                        lease: leaseState,
                        volumes: [{ volume: 'db', age }],
                      });
                      const isAllowed =
                        isConsulReachable &&
                        state === 'failed' &&
                        reachedBy.length === 0 &&
                        covers &&
                        guarded &&
                        hasChanged &&
                        silentFor >= 6_000 &&
                        seenAfter <= LEASE_UNGUARDED_AFTER_MS &&
                        unfinishedOn === undefined &&
                        age !== null &&
                        age <= 3_600_000;
                      expect(verdict === 'take over').toBe(isAllowed);
                      if (isAllowed) takeovers += 1;
                    }
  expect(takeovers).toBe(2 * 2 * 2);
});

it('a slave waits for the term in the lease, although the record has a shorter delay', () => {
  const situation = { ...lost, lease: { ...lease, termMs: 60_000 } };
  expect(decideFailover(situation)).toMatchObject({ verdict: 'wait' });
  expect(failoverDelayMs(situation)).toBe(60_000);
});

describe('the lease timing', () => {
  const term = DEFAULT_LEASE_TERM_MS;

  it('allows two failed renewals without a gap', () => {
    expect(LEASE_RENEW_INTERVAL_MS + 2 * LEASE_RENEW_TIMEOUT_MS).toBeLessThan(renewalGapMs(term));
  });

  it('lets the watchdog freeze the apps before any failover', () => {
    expect(freezeDelayMs(term) + WATCHDOG_SLACK_MS).toBeLessThan(promiseMs(term));
    expect(promiseMs(term)).toBeLessThan(MIN_FAILOVER_DELAY_MS);
  });
});
