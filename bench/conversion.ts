// Compares covey's conversion from PostgreSQL 15 to 17 with the same dump and restore by hand, on the
// host's Docker.
// Usage: `npm run bench:conversion -- [--scale N] [--rounds N]`
// docs/design/benchmarks.md explains the table that it prints.
import { mkdir, rm } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { pipe, run } from '../lab/run.ts';
import { createDatabaseHost, postgresImage } from '../test/support/database-host.ts';
import { markdown } from './markdown.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({
  options: { scale: { type: 'string', default: '30' }, rounds: { type: 'string', default: '3' } },
});

const service = {
  volumes: ['data:/var/lib/postgresql/data'],
  environment: { POSTGRES_PASSWORD: 'only-for-the-bench' },
};
const old = { ...service, image: await postgresImage(15) };
const next = { ...service, image: await postgresImage(17) };
const source = await createDatabaseHost('covey-bench-old');
const target = await createDatabaseHost('covey-bench-new');

const print = (text: string) => void process.stdout.write(`${text}\n`);

/** Returns the seconds that `work` takes, from a disk without pending writes. */
async function measure(work: () => Promise<unknown>): Promise<number> {
  await run(['sync']);
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1_000;
}

async function convertByHand(): Promise<void> {
  await Promise.all([source.start(old), target.start(next)]);
  await pipe(
    ['docker', 'exec', source.container, 'pg_dumpall', '--username=postgres'],
    ['docker', 'exec', '--interactive', target.container, 'psql', '--quiet', '--username=postgres'],
  );
  await Promise.all([source.stop(), target.stop()]);
}

async function expectRows(): Promise<void> {
  await target.start(next);
  const rows = Number(await target.sql('SELECT count(*) FROM pgbench_accounts'));
  await target.stop();
  if (rows !== Number(values.scale) * 100_000) throw new Error(`The new version has ${rows} rows.`);
  await rm(target.pathOf('data'), { recursive: true });
}

try {
  await source.start(old);
  const pgbench = ['pgbench', '--initialize', '--quiet', '--foreign-keys', `--scale=${values.scale}`];
  await run(['docker', 'exec', source.container, ...pgbench, '--username=postgres', 'postgres']);
  const size = await source.sql("SELECT pg_size_pretty(pg_database_size('postgres'))");
  await source.stop();
  const rounds: { byHand: number; covey: number }[] = [];
  while (rounds.length < Number(values.rounds)) {
    await mkdir(target.pathOf('data'), { recursive: true });
    const byHand = await measure(convertByHand);
    await expectRows();
    await run(['cp', '--archive', source.pathOf('data'), target.pathOf('data')]);
    const covey = await measure(() => target.convert(old, next));
    await expectRows();
    rounds.push({ byHand, covey });
    print(`round ${rounds.length}: ${byHand.toFixed(1)} s by hand, ${covey.toFixed(1)} s with covey`);
  }
  const medianOf = (select: (round: (typeof rounds)[number]) => number) => median(rounds.map(select));
  const row = [
    size,
    `${medianOf(({ byHand }) => byHand).toFixed(1)} s`,
    `${medianOf(({ covey }) => covey).toFixed(1)} s`,
    medianOf(({ byHand, covey }) => covey / byHand).toFixed(2),
  ];
  print(markdown(['Database', 'By hand', 'covey', 'Ratio'], [row]));
} finally {
  await source.remove();
  await target.remove();
}
