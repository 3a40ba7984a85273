import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import type { Member } from '../../../../src/consul/members.ts';
import { detectLostServer } from '../../../../src/handlers/nodes/feature.ts';
import { planVoterChange, type VoterCandidate } from '../../../../src/handlers/nodes/voters/plan.ts';

type Traits = Partial<VoterCandidate>;
const delays = { replaceAfterMs: 300, stableAfterMs: 30 };
const client: Traits = { isServer: false, raft: undefined, isHealthy: false };
const dead: Traits = { isAlive: false, isHealthy: false, canChangeRole: false };
const justDied: Traits = { ...dead, stableForMs: 299 };
const staging: Traits = { raft: 'staging', stableForMs: 0 };
const older: Traits = { canChangeRole: false };
const voters = (count: number, traits: Traits = {}): Traits[] => Array.from({ length: count }, () => traits);

/** Names the nodes n1, n2 and so on. n1 is the leader. */
const cluster = (all: readonly Traits[]): VoterCandidate[] =>
  all.map((traits, index) => ({
    name: `n${index + 1}`,
    zone: '',
    isWitness: false,
    isAlive: true,
    isServer: true,
    raft: 'voter',
    isLeader: index === 0,
    isHealthy: true,
    canChangeRole: true,
    stableForMs: 1_000,
    ...traits,
  }));

it.each<[string, string, Traits[]]>([
  ['two of five nodes are dead', 'nothing', [...voters(3), dead, dead]],
  ['a fifth node joins', 'nothing', [...voters(4), staging]],
  ['a sixth node joins', 'demote n6', [...voters(5), staging]],
  ['a sixth node joins while two voters are down', 'nothing', [...voters(3), justDied, justDied, staging]],
  ['there are seven voters', 'demote n7', voters(7)],
  ['one of six voters is a witness', 'demote n5', [...voters(5), { isWitness: true }]],
  ['one of six voters lags', 'nothing', [...voters(5), { isHealthy: false }]],
  ['one of six voters is dead', 'remove n6', [...voters(5), dead]],
  ['only the leader is upgraded', 'nothing', [{}, ...voters(5, older)]],
  ['a client is still in Raft', 'remove n6', [...voters(5), { isServer: false }]],
  ['a voter has just died', 'nothing', [...voters(4), justDied, client]],
  ['a voter stays dead', 'remove n5', [...voters(4), dead, client]],
  ['the only spare flaps', 'nothing', [...voters(4), dead, { ...client, stableForMs: 29 }]],
  ['a promotion is in progress', 'nothing', [...voters(3), staging, client]],
  ['a promotion is stuck', 'demote n5', [...voters(4), { raft: 'staging' }, client]],
  ['a zone has no voter and a seat is free', 'promote n6', [...voters(4), client, { ...client, zone: 'b' }]],
  ['a zone has no voter', 'demote n5', [...voters(5), { ...client, zone: 'b' }]],
  [
    'the zones are balanced',
    'nothing',
    [...voters(3), ...voters(2, { zone: 'b' }), { ...client, zone: 'b' }],
  ],
])('if %s, the next change is: %s', (_, expected, traits) => {
  const change = planVoterChange(cluster(traits), delays);
  expect(change ? `${change.action} ${change.node}` : 'nothing').toBe(expected);
});

it('any cluster with a majority settles at five voters or fewer, and has a majority after every change', async () => {
  const traits = fc
    .tuple(fc.constantFrom<Traits>({}, {}, dead, client), fc.constantFrom('a', 'b', 'c'))
    .map(([kind, zone]) => ({ ...kind, zone }));
  const effects: Record<string, Traits> = {
    promote: { isServer: true, raft: 'voter', isHealthy: true },
    demote: { isServer: false, isHealthy: false },
    remove: { raft: undefined },
  };
  await fc.assert(
    fc.property(fc.array(traits, { maxLength: 12 }), (others) => {
      let nodes = cluster([{ zone: 'a' }, ...others]);
      const seats = () => nodes.filter(({ raft }) => raft).length;
      const healthy = () => nodes.filter(({ isHealthy }) => isHealthy).length;
      fc.pre(healthy() > seats() / 2);
      for (let count = 0; count < 40; count++) {
        const change = planVoterChange(nodes, delays);
        nodes = nodes.map((node) =>
          node.name === change?.node ? { ...node, ...effects[change.action] } : node,
        );
        expect(healthy()).toBeGreaterThan(seats() / 2);
      }
      expect(planVoterChange(nodes, delays)).toBeUndefined();
      expect(seats()).toBeLessThanOrEqual(5);
      expect(healthy()).toBe(Math.min(5, nodes.filter(({ isAlive }) => isAlive).length));
    }),
    { numRuns: 500 },
  );
});

it.each([
  ['client', 1],
  ['server', 0],
])('a %s restarts its watches %i times after another server fails', (role, times) => {
  const onLost = vi.fn();
  const listener = detectLostServer('n1', onLost);
  const self: Member = { name: 'n1', address: '127.0.0.1', state: 'alive', server: role === 'server' };
  for (const state of ['alive', 'failed', 'failed', 'alive'] as const)
    listener([self, { ...self, name: 'n2', server: true, state }]);
  expect(onLost).toHaveBeenCalledTimes(times);
});
