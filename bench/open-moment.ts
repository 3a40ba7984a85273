// Measures `covey app open` for a small and a large PostgreSQL, against the time that Compose needs to start it.
// Runs in the lab and has the same requirements.
// Usage: `npm run bench:open-moment`
import { mustExec } from '../lab/containers.ts';
import * as lab from '../lab/lab.ts';
import { names } from '../lab/settings.ts';
import { loadImage } from '../test/real-apps/images.ts';
import { markdown } from './markdown.ts';
import { createOperator } from './operator.ts';
import { median } from './statistics.ts';

const APP = 'benchmoment';
const ROUNDS = 3;
const PLAIN_DIRECTORY = '/tmp/bench-moment';

/** pgbench writes about 15 MB for each unit of its scale. */
const SCALES = { '15 MB': 1, '1 GB': 68 };

const COMPOSE = `services:
  db:
    image: postgres:17-covey-lab
    environment: { POSTGRES_PASSWORD: sesame }
    volumes: ["database:/var/lib/postgresql/data"]
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1], interval: 200ms, retries: 600 }
volumes:
  database:
`;

const print = (line: string) => void process.stdout.write(`${line}\n`);

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1_000;
}

/** Times a start on an existing database that was not shut down, like one in a snapshot. */
async function timeCompose(): Promise<number> {
  const onNode = (script: string) =>
    mustExec(names.machine('node2'), ['sh', '-ec', script, 'sh', PLAIN_DIRECTORY, COMPOSE]);
  const compose = (args: string) => onNode(`cd "$1"; docker compose ${args}`);
  await onNode('mkdir -p "$1"; printf %s "$2" > "$1/compose.yaml"');
  try {
    await compose('up --wait');
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      await compose('down --timeout 0');
      times.push(await secondsOf(() => compose('up --wait')));
    }
    return median(times);
  } finally {
    await compose('down --volumes --timeout 0');
    await onNode('rm -r "$1"');
  }
}

await lab.up(3, { log: print });
await loadImage('postgres');
const operator = await createOperator();
try {
  await operator.write(APP, { 'compose.yaml': COMPOSE });
  await operator.covey('up', APP, '--master', 'node2', '--no-replica', '--yes');
  const inDatabase = (...command: string[]) => operator.covey('exec', APP, 'db', '--', ...command);
  const rows = [['`docker compose up --wait`', `${(await timeCompose()).toFixed(1)} s`]];
  for (const [size, scale] of Object.entries(SCALES)) {
    await inDatabase(
      'pgbench',
      '--username=postgres',
      '--initialize',
      '--quiet',
      `--scale=${scale}`,
      'postgres',
    );
    await inDatabase('psql', '--username=postgres', '--command=CHECKPOINT');
    await operator.covey('snapshot', 'create', APP, '--wait');
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      let output = '';
      const open = async () => {
        output = await operator.covey('app', 'open', APP);
      };
      times.push(await secondsOf(open));
      await operator.destroy(/covey app destroy (\S+?)`/.exec(output)?.[1] ?? '');
    }
    rows.push([`\`covey app open\`, ${size}`, `${median(times).toFixed(1)} s`]);
  }
  print(`\n${markdown(['Command', 'Median'], rows)}\n\nThe target is at most 3 s more than Compose.`);
} finally {
  await operator.remove();
}
