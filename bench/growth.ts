// Measures how the work of a peer grows with the cluster. Needs root, Docker, git and btrfs-progs.
// Usage: `npm run bench:growth -- [--factor N] [--rounds N]`
// bench/README.md explains the table that it prints.
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { sleepOrThrow } from '../src/lib/sleep.ts';
import type { PeerWork } from './growth/peer.ts';
import { type GrowthStage, setGrowthStage } from './growth/stage.ts';
import { markdown } from './markdown.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({
  options: { factor: { type: 'string', default: '10' }, rounds: { type: 'string', default: '7' } },
});
const options = z
  .object({ factor: z.coerce.number().int().min(2).max(12), rounds: z.coerce.number().int().min(1).max(30) })
  .safeParse(values);
if (!options.success) throw new Error(`Invalid options:\n${z.prettifyError(options.error)}`);
const { factor, rounds } = options.data;

const TIME_LIMIT_MS = 45 * 60_000;
/** The peer reacts to a change within this time, and that work is part of the change's cost. */
const REACTION_MS = 1_000;
const COUNTERS = ['cpuMs', 'consul', 'docker', 'peers', 'commands'] as const;
const signal = AbortSignal.any([stopSignal(), AbortSignal.timeout(TIME_LIMIT_MS)]);
const awaitReaction = () => sleepOrThrow(REACTION_MS, signal);

const TASKS: Record<string, (stage: GrowthStage) => Promise<unknown>> = {
  '`status`, 10 times': async ({ status }) => {
    for (let call = 0; call < 10; call++) await status();
  },
  Deploy: ({ deploy }) => deploy().then(awaitReaction),
  'Reconcile pass': ({ command }) => command('reconcile').then(awaitReaction),
  'New snapshot': ({ addSnapshot }) => addSnapshot().then(awaitReaction),
  'Gossip update': async ({ others }) => others[0]?.sendLoad().then(awaitReaction),
  'Lease renewal': async ({ others }) => others[0]?.renewLease().then(awaitReaction),
  'No change': awaitReaction,
};

/** Returns the samples of each task at a multiple of the usual size. */
async function measure(multiple: number): Promise<Map<string, PeerWork[]>> {
  const size = {
    apps: 50 * multiple,
    nodes: 5 * multiple,
    snapshots: 1_000 * multiple,
    containers: 10 * multiple,
  };
  process.stdout.write(`Measuring ${size.apps} apps, ${size.nodes} nodes and ${size.snapshots} snapshots\n`);
  const samples = new Map(Object.keys(TASKS).map((name): [string, PeerWork[]] => [name, []]));
  const cleanup = createCleanup();
  try {
    const stage = await setGrowthStage(size, cleanup, signal);
    // Round 0 creates the app and warms up the compiler.
    for (let round = 0; round <= rounds; round++)
      for (const [name, task] of Object.entries(TASKS)) {
        await stage.renewLeases().then(awaitReaction);
        const before = await stage.command('count');
        await task(stage);
        const work = await stage.command('count');
        for (const counter of COUNTERS) work[counter] -= before[counter];
        if (round > 0) samples.get(name)?.push(work);
      }
    return samples;
  } finally {
    await cleanup.run();
  }
}

const sizes = [await measure(1), await measure(factor)];
const rows = Object.keys(TASKS).map((name) => {
  const pairs = COUNTERS.map((counter) =>
    sizes.map((samples) => median((samples.get(name) ?? []).map((work) => work[counter]))),
  );
  const ratios = pairs.map(([usual = 0, large = 0]) => large / Math.max(usual, 1));
  return [
    name,
    ...pairs.map((pair) => pair.map(Math.round).join(' → ')),
    ratios[0]?.toFixed(1) ?? '',
    ratios.every((ratio) => ratio <= factor) ? 'met' : '**missed**',
  ];
});
const head = ['Task', 'CPU (ms)', 'Consul calls', 'Docker calls', 'gRPC calls', 'Commands', 'CPU ratio'];
process.stdout.write(`\n${markdown([...head, `All ratios at most ${factor}`], rows)}\n`);
