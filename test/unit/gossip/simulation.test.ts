import { describe, expect, it } from 'vitest';
import { MAX_GOSSIP_MESSAGE_BYTES } from '../../../src/gossip/gossip.ts';
import { type Simulation, type SimulationOptions, simulateGossip } from '../../support/gossip-simulation.ts';

const NODES = 1_000;
/** A change must reach all live nodes within this many rounds, or twice as many with 20% loss. */
const MAX_ROUNDS = Math.log2(NODES) + 4;

const container = (health: string, restarts = 0) => JSON.stringify({ health, restarts });

/** Returns a converged cluster in which each node has a few entries. */
function cluster(options: SimulationOptions): Simulation {
  const simulation = simulateGossip(options);
  for (const replica of simulation.live())
    for (let app = 0; app < 5; app++) replica.write(`container/app${app}`, container('healthy'));
  simulation.acquaint();
  return simulation;
}

/** Changes one entry of a node, and returns the number of rounds until all live nodes have it. */
async function spread(simulation: Simulation, name: string, maxRounds: number): Promise<number> {
  const replica = simulation.replica(name);
  replica.write('container/app2', container('dead', 1));
  const version = replica.states().get(name)?.stamp.version;
  const hasSpread = () =>
    simulation.live().every(({ states }) => states().get(name)?.stamp.version === version);
  return simulation.until(hasSpread, maxRounds);
}

describe('a change in a cluster of 1,000 nodes', () => {
  it.each([
    { loss: 0, news: true, bound: MAX_ROUNDS },
    { loss: 0, news: false, bound: MAX_ROUNDS },
    { loss: 0.2, news: true, bound: 2 * MAX_ROUNDS },
    { loss: 0.2, news: false, bound: 2 * MAX_ROUNDS },
  ])('reaches all nodes within the round limit: %o', async ({ loss, news, bound }) => {
    const simulation = cluster({ nodes: NODES, seed: 1, loss, news });
    expect(await spread(simulation, 'node17', Math.floor(bound))).toBeGreaterThan(1);
    expect(simulation.agree()).toBe(true);
    const { perNodeAndRound, longest } = simulation.traffic();
    // A node's traffic consists of its digest, the rest of its exchange, its news and its replies.
    expect(Math.max(...perNodeAndRound)).toBeLessThan(MAX_GOSSIP_MESSAGE_BYTES);
    expect(longest).toBeLessThan(MAX_GOSSIP_MESSAGE_BYTES);
  });

  it('reaches all nodes if messages take up to two rounds and 20% of them are lost', async () => {
    const simulation = cluster({ nodes: NODES, seed: 2, loss: 0.2, delay: 2 });
    expect(await spread(simulation, 'node500', Math.floor(2 * MAX_ROUNDS))).toBeGreaterThan(1);
  });
});

describe('a partitioned cluster of 1,000 nodes', () => {
  it('converges after the partition heals, and no deleted entry returns', async () => {
    const simulation = cluster({ nodes: NODES, seed: 3, loss: 0.05, keepTombstones: 4_000 });
    const side = (name: string) => Number(name.slice(4)) % 2;
    simulation.cut(side);
    const odd = simulation.names.filter((name) => side(name) === 1);
    // These keys' tombstones are collected while the other side still has the keys.
    const deleters = odd.slice(0, 20);
    for (const name of deleters) simulation.replica(name).write('container/app1', undefined);
    const [leaver = '', crashed = '', restarted = ''] = odd.slice(100);
    await simulation.leave(leaver);
    simulation.kill(crashed);
    simulation.kill(restarted);
    await simulation.round();
    simulation.start(restarted);
    simulation.replica(restarted).write('container/app9', container('healthy'));
    for (let round = 0; round < 6; round++) await simulation.round();
    expect(simulation.agree()).toBe(false);
    expect(
      simulation
        .replica(deleters[0] as string)
        .states()
        .get(deleters[0] as string)?.stamp.floor,
    ).toBe(6);

    simulation.cut(() => 0);
    const rounds = await simulation.until(simulation.agree, Math.floor(2 * MAX_ROUNDS));
    expect(rounds).toBeGreaterThan(1);
    for (const { states } of simulation.live()) {
      for (const name of deleters)
        expect(
          states()
            .get(name)
            ?.entries.some(({ key }) => key === 'container/app1'),
        ).toBe(false);
      expect(states().get(leaver)).toMatchObject({ entries: [] });
      expect(
        states()
          .get(restarted)
          ?.entries.map(({ key }) => key),
      ).toEqual(['container/app9']);
      // No node has marked the crashed node as gone, so its last state remains.
      expect(states().get(crashed)?.entries.length).toBe(5);
    }
    expect(Math.max(...simulation.traffic().perNodeAndRound.slice(0, 100_000))).toBeLessThan(
      8 * MAX_GOSSIP_MESSAGE_BYTES,
    );
  });
});

describe('a new cluster', () => {
  it.each([1, 2, 3, 10, 100])('of %i nodes converges', async (nodes) => {
    const simulation = simulateGossip({ nodes, seed: nodes });
    for (const replica of simulation.live()) replica.write('version', '"0.1.0"');
    await simulation.until(simulation.agree, Math.ceil(Math.log2(nodes)) + 8);
    expect(simulation.live().every(({ states }) => states().size === nodes)).toBe(true);
  });

  it('converges even if its state does not fit into one message', async () => {
    const simulation = simulateGossip({ nodes: 60, seed: 5, limit: 500, loss: 0.1 });
    for (const replica of simulation.live())
      for (let app = 0; app < 8; app++) replica.write(`container/app${app}`, container('healthy'));
    await simulation.until(simulation.agree, 400);
    expect(simulation.traffic().longest).toBeLessThanOrEqual(1_000);
  });
});

it('the same seed produces the same simulation', async () => {
  const run = async (seed: number) => {
    const simulation = cluster({ nodes: 50, seed, loss: 0.2, delay: 1 });
    const rounds = await spread(simulation, 'node7', 40);
    return { rounds, traffic: simulation.traffic().perNodeAndRound };
  };
  expect(await run(8)).toEqual(await run(8));
  expect(await run(8)).not.toEqual(await run(9));
});
