import {
  type Simulation,
  type SimulationOptions,
  simulateGossip,
} from '../../test/support/gossip-simulation.ts';

/**
 * The rounds until one change reached all live nodes, for each seed. `aim` is the target: log2(n) +
 * 4, or twice that with packet loss.
 */
export interface Spread {
  nodes: number;
  loss: number;
  news: boolean;
  rounds: number[];
  aim: number;
}

/** A limit that no run reaches. */
const MAX_ROUNDS = 200;
const ENTRIES = 10;

/** Returns a value about as long as a node's report on a container. */
const value = (health: string) => JSON.stringify({ state: 'running', health, restarts: 0, image: 'web:1' });

function fill(simulation: Simulation): Simulation {
  for (const replica of simulation.live())
    for (let index = 0; index < ENTRIES; index++)
      replica.write(`container/shop_master.ddb14/web-${index}`, value('healthy'));
  return simulation;
}

function createCluster(options: SimulationOptions): Simulation {
  const simulation = fill(simulateGossip(options));
  simulation.acquaint();
  return simulation;
}

export async function measureSpread(
  { nodes, loss, news }: { nodes: number; loss: number; news: boolean },
  seeds: readonly number[],
): Promise<Spread> {
  const rounds: number[] = [];
  for (const seed of seeds) rounds.push(await change(createCluster({ nodes, seed, loss, news }), 'node1'));
  return { nodes, loss, news, rounds, aim: (Math.log2(nodes) + 4) * (loss > 0 ? 2 : 1) };
}

/** Changes one entry of a node and returns the rounds until all nodes have the change. */
function change(simulation: Simulation, name: string): Promise<number> {
  const replica = simulation.replica(name);
  replica.write('container/shop_master.ddb14/web-0', value('unhealthy'));
  const { version } = stampOf(simulation, name);
  const hasSpread = () =>
    simulation.live().every(({ states }) => states().get(name)?.stamp.version === version);
  return simulation.until(hasSpread, MAX_ROUNDS);
}

function stampOf(simulation: Simulation, name: string) {
  const stamp = simulation.replica(name).states().get(name)?.stamp;
  if (!stamp) throw new Error(`${name} has no gossip state of its own.`);
  return stamp;
}

/**
 * The bytes that each node sends per round: with no changes (`rest`), with one change per round in
 * the cluster (`one`), and with one on every node (`each`).
 */
export interface Costs {
  nodes: number;
  rest: number[];
  one: number[];
  each: number[];
}

const ROUNDS = 10;

export async function measureCosts(nodes: number): Promise<Costs> {
  const run = async (changing: number) => {
    const simulation = createCluster({ nodes, seed: 1 });
    for (let round = 0; round < ROUNDS; round++) {
      for (const name of simulation.names.slice(0, changing))
        simulation.replica(name).write('load', String(round));
      await simulation.round();
    }
    return simulation.traffic().perNodeAndRound;
  };
  return { nodes, rest: await run(0), one: await run(1), each: await run(nodes) };
}

/**
 * The rounds until all nodes agree, after one node restarts (`one`) and after all nodes start at
 * once (`all`).
 */
export interface Join {
  nodes: number;
  one: number[];
  all: number[];
  /**
   * For the start of all nodes: the bytes of the longest message, and the bytes per node and round.
   */
  longest: number;
  bytes: number[];
}

export async function measureJoin(nodes: number, seeds: readonly number[]): Promise<Join> {
  const result: Join = { nodes, one: [], all: [], longest: 0, bytes: [] };
  for (const seed of seeds) {
    const one = createCluster({ nodes, seed });
    one.kill('node2');
    await one.round();
    one.start('node2');
    one.replica('node2').write('version', '"1"');
    result.one.push(await one.until(one.agree, MAX_ROUNDS));
    const all = fill(simulateGossip({ nodes, seed }));
    result.all.push(await all.until(all.agree, MAX_ROUNDS));
    const { longest, perNodeAndRound } = all.traffic();
    result.longest = Math.max(result.longest, longest);
    result.bytes.push(...perNodeAndRound);
  }
  return result;
}
