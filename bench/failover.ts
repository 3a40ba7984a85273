// Measures the time until an app is served again after its node loses power, for covey with a
// volume and for Docker Swarm with a stateless service. Both run on the same lab machines, and each
// round cuts the power of the machine that runs both.
// Usage: `npm run bench:failover -- [--rounds N]`
import { parseArgs } from 'node:util';
import { z } from 'zod';
import * as lab from '../lab/lab.ts';
import { NODES } from './cutover/app.ts';
import { seconds, verdict } from './cutover/table.ts';
import { waitUntilServed } from './failover/client.ts';
import { startCoveyApp } from './failover/covey.ts';
import { createSwarm, startSwarmService } from './failover/swarm.ts';
import { markdown } from './markdown.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '6' } } });
const rounds = z.coerce.number().int().positive().parse(values.rounds);

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const signal = stopSignal();

interface Recovery {
  ms: number;
  /** The lost node was the leader of Consul or of the swarm. */
  wasLeader: boolean;
}

async function measureLoss(node: string): Promise<{ covey: Recovery; swarm: Recovery }> {
  const context = { cleanup: createCleanup(), signal };
  try {
    const app = await startCoveyApp(node, context);
    const service = await startSwarmService(node, context);
    const survivors = await Promise.all(NODES.filter((each) => each !== node).map(lab.address));
    context.cleanup.add(() => lab.up(NODES.length, { log: () => undefined }));
    const lostAt = performance.now();
    await lab.kill(node);
    const recover = async ({ site, isOnLeader }: typeof app): Promise<Recovery> => {
      await waitUntilServed(site, survivors, signal);
      return { ms: performance.now() - lostAt, wasLeader: isOnLeader };
    };
    const [covey, swarm] = await Promise.all([recover(app), recover(service)]);
    return { covey, swarm };
  } finally {
    await context.cleanup.run();
  }
}

const describe = ({ ms, wasLeader }: Recovery): string =>
  `${seconds(ms)}${wasLeader ? ' (leader lost)' : ''}`;

const cleanup = createCleanup();
try {
  await lab.up(NODES.length, { log: print, signal });
  await createSwarm({ cleanup, signal });
  const results: Awaited<ReturnType<typeof measureLoss>>[] = [];
  for (let round = 0; round < rounds; round++) {
    const result = await measureLoss(`node${(round % NODES.length) + 1}`);
    print(`Round ${round + 1}: covey ${describe(result.covey)}, Swarm ${describe(result.swarm)}`);
    results.push(result);
  }
  const rowOf = (title: string, system: 'covey' | 'swarm') => {
    const cellOf = (wasLeader: boolean) => {
      const times = results.flatMap(({ [system]: each }) => (each.wasLeader === wasLeader ? [each.ms] : []));
      return times.length === 0 ? '' : `${seconds(median(times))} (${times.length} of ${rounds} rounds)`;
    };
    return [title, cellOf(false), cellOf(true)];
  };
  const rows = [rowOf('covey, with its data', 'covey'), rowOf('Docker Swarm, stateless', 'swarm')];
  print(`\n${markdown(['Time to serve again', 'A follower is lost', 'The leader is lost'], rows)}`);
  const ratio = median(results.map(({ covey, swarm }) => covey.ms / swarm.ms));
  print(`\ncovey takes ${ratio.toFixed(2)} times as long. The target is at most 1: ${verdict(ratio <= 1)}.`);
} finally {
  await cleanup.run();
}
