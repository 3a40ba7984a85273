// Measures how everyday commands slow down with the files in an app's volume, and with its snapshots.
// Runs in the lab and has the same requirements.
// Usage: `npm run bench:large-apps -- [--files 300000] [--snapshots 2000]`
// docs/design/benchmarks.md explains the table that it prints.
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { mustExec } from '../lab/containers.ts';
import * as lab from '../lab/lab.ts';
import { step } from '../lab/run.ts';
import { images, names } from '../lab/settings.ts';
import { setStampFrom } from '../src/volumes/sets.ts';
import { formatSnapshotName } from '../src/volumes/snapshot-name.ts';
import { markdown } from './markdown.ts';
import { createOperator } from './operator.ts';

const { values } = parseArgs({
  options: { files: { type: 'string', default: '300000' }, snapshots: { type: 'string', default: '2000' } },
});
const count = z.coerce.number().int().min(0).max(1_000_000);
const { files, snapshots } = z.object({ files: count, snapshots: count }).parse(values);

const STORE = '/var/lib/buttervolume';
const COMPOSE = `services:
  web: { image: "${images.trixie}", init: true, command: sleep infinity, environment: [ROUND], volumes: ["data:/data"] }
volumes:
  data:
`;
const WRITE_FILES = `for (1 .. $ARGV[0]) { mkdir $directory = "/data/" . int $_ / 1000; open F, ">", "$directory/$_" or die $!; print F "x" x 500 }`;

const print = (line: string) => void process.stdout.write(`${line}\n`);

await lab.up(3, { log: print });
const operator = await createOperator();
const { covey } = operator;
const inStore = (node: string, script: string, input: string, ...args: string[]) =>
  mustExec(names.machine(node), ['sh', '-ec', `cd ${STORE}; ${script}`, 'sh', ...args], { input });

const COMMANDS: Record<string, (app: string) => Promise<unknown>> = {
  '`snapshot create`': (app) => covey('snapshot', 'create', app, '--wait'),
  'First `move`': (app) => covey('move', app, '--to', 'node2', '--yes', '--wait'),
  '`move` back': (app) => covey('move', app, '--to', 'node1', '--yes', '--wait'),
  '`env set`': (app) => covey('env', 'set', app, 'ROUND=2', '--wait'),
  '`status`': () => operator.status(),
  '`app show`': (app) => covey('app', 'show', app).catch(print),
  '`snapshot list`': (app) => covey('snapshot', 'list', app),
  '`app destroy`': (app) => operator.destroy(app),
};

/** They are manual ones, which no purge deletes. The replica gets them as it would from a user's. */
async function createSnapshots(app: string): Promise<void> {
  const dates = Array.from(
    { length: snapshots },
    (_, index) => (Date.now() - (index + 1) * 3_600_000) * 1_000,
  );
  const list = dates.map((at) => formatSnapshotName(`${app}_data`, setStampFrom(at, false, true))).join('\n');
  await inStore(
    'node1',
    'xargs -P 8 -I {} btrfs --quiet subvolume snapshot -r "volumes/$1_data" snapshots/{}',
    list,
    app,
  );
}

const CASES: Record<string, (app: string) => Promise<unknown>> = {
  Empty: () => Promise.resolve(),
  [`${files} files`]: (app) => covey('exec', app, '--', 'perl', '-e', WRITE_FILES, `${files}`),
  [`${snapshots} snapshots`]: createSnapshots,
};

async function measure(
  app: string,
  title: string,
  fill: (app: string) => Promise<unknown>,
): Promise<string[]> {
  await operator.write(app, { 'compose.yaml': COMPOSE });
  await covey('up', app, '--master', 'node1', '--replica', 'node2', '--yes');
  try {
    await step(print, `${title}: created`, () => fill(app));
    const seconds: string[] = [];
    for (const [name, command] of Object.entries(COMMANDS)) {
      const startedAt = performance.now();
      await step(print, `${title}: ${name}`, () => command(app));
      seconds.push(`${((performance.now() - startedAt) / 1_000).toFixed(1)} s`);
    }
    return seconds;
  } finally {
    const remove =
      'ls -d snapshots/"$1"_* 2> /dev/null | xargs --no-run-if-empty btrfs --quiet subvolume delete';
    await Promise.all(['node1', 'node2'].map((node) => inStore(node, remove, '', app)));
  }
}

try {
  const columns: string[][] = [];
  for (const [title, fill] of Object.entries(CASES))
    columns.push(await measure(`large${columns.length}`, title, fill));
  const rows = Object.keys(COMMANDS).map((name, index) => [
    name,
    ...columns.map((column) => column[index] ?? ''),
  ]);
  print(`\n${markdown(['Command', ...Object.keys(CASES)], rows)}`);
} finally {
  await operator.remove();
}
