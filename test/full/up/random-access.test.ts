// Applies random operations to apps, and checks after each who can reach them. COVEY_SEED selects the first
// seed, and COVEY_ROUNDS the number of seeds.
import { it, vi } from 'vitest';
import { randomSteps } from './random-access/operations.ts';
import { runSequence, useClients } from './random-access/sequence.ts';

const FIRST_SEED = Number(process.env.COVEY_SEED ?? 1);
const ROUNDS = Number(process.env.COVEY_ROUNDS ?? 6);

// An operation spends much of its time waiting, but more apps at once only slow each other down.
vi.setConfig({ maxConcurrency: 3 });

const clients = useClients();

it.concurrent.for(Array.from({ length: ROUNDS }, (_, round) => FIRST_SEED + round))(
  'seed %i: clients reach exactly the listed entrances, and gain no access without a request',
  async (seed, { expect }) => {
    const steps = randomSteps(seed, clients().officeAddress);
    const results = await runSequence(clients(), { seed, steps, hasList: true });
    const history = [`seed ${seed}`, ...results.map(({ title }) => title)].join('\n  ');
    process.stderr.write(`${history}\n`);
    expect(
      results.filter(({ growth, differences }) => growth.length + differences.length > 0),
      history,
    ).toEqual([]);
  },
);
