// Measures `covey app export` to the lab's plain host, compared with rsync over SSH from the app's node.
// Runs in the lab and has the same requirements.
// Usage: `npm run bench:export -- [--size MB]`
// docs/design/benchmarks.md explains the table that it prints.

import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { mustExec } from '../lab/containers.ts';
import * as lab from '../lab/lab.ts';
import { startPlainHost } from '../lab/plain-host.ts';
import { run, step } from '../lab/run.ts';
import { images, names, root } from '../lab/settings.ts';
import { markdown } from './markdown.ts';
import { operatorEnvironment } from './operator.ts';

const { values } = parseArgs({ options: { size: { type: 'string', default: '5000' } } });
const MEGABYTES = Number(values.size);
if (!(MEGABYTES >= 100)) throw new Error('`--size` must be at least 100 megabytes.');

const APP = 'benchexport';
const ROUNDS = 2;
const VOLUME = `/var/lib/buttervolume/volumes/${APP}_data`;
const KEY = '/var/lib/buttervolume/bench-export-key';
const COMPOSE = `services:
  web: { image: "${images.trixie}", init: true, command: sleep infinity, volumes: ["data:/data"] }
volumes:
  data:
`;

/** Four fifths are in large files, like a database's, and the rest in files of 100 kB, like uploads. */
const FILL = `cd /data; mkdir small
head -c ${MEGABYTES * 0.8}MB /dev/urandom | split -b 1GB - large-
head -c ${MEGABYTES * 0.2}MB /dev/urandom | split -a 4 -b 100kB - small/; sync`;
const CHANGE = 'cd /data; head -c 1MB /dev/urandom > "small/new-$$"; sync';

const print = (text: string) => void process.stdout.write(`${text}\n`);
const onMaster = (argv: readonly string[], input?: string) =>
  mustExec(names.machine('node1'), argv, input === undefined ? {} : { input });

await lab.up(3, { log: print });
const home = await mkdtemp(join(tmpdir(), 'covey-bench-export-'));
const host = await step(print, 'plain host: up', () => startPlainHost({ directory: home, log: print }));
const env = { ...(await operatorEnvironment(home)), PATH: `${host.programs}:${process.env.PATH}` };
const covey = (...args: string[]) =>
  run([process.execPath, join(root, 'bin/covey'), ...args], { env, cwd: home });

const ssh = '--rsh=ssh -i /key -o StrictHostKeyChecking=accept-new';
const copier = [
  '--rm',
  '--network=host',
  `--volume=${KEY}:/key`,
  `--volume=${VOLUME}:/data:ro`,
  '--entrypoint=rsync',
];
const WAYS = {
  rsync: () =>
    onMaster([
      'docker',
      'run',
      ...copier,
      images.peer,
      '--archive',
      '--numeric-ids',
      ssh,
      '/data/',
      `root@${host.address}:/srv/copy/`,
    ]),
  export: () => covey('app', 'export', APP, `${host.rootDestination}:/srv/copy`),
};

async function timed(work: () => Promise<unknown>): Promise<number> {
  await run(['sync']);
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}

try {
  await mkdir(join(home, APP));
  await writeFile(join(home, APP, 'compose.yaml'), COMPOSE);
  await covey('up', APP, '--master', 'node1', '--no-replica', '--yes');
  await step(print, `data: ${MEGABYTES} MB written`, () => covey('exec', APP, '--', 'sh', '-ec', FILL));
  await onMaster(['sh', '-ec', 'umask 077; cat > "$1"', 'sh', KEY], await readFile(host.key, 'utf8'));
  const rows: string[][] = [];
  for (let round = 1; round <= ROUNDS; round += 1) {
    const times: number[][] = [];
    for (const copy of Object.values(WAYS)) {
      await host.exec(['rm', '-rf', '/srv/copy']);
      const first = await timed(copy);
      await covey('exec', APP, '--', 'sh', '-ec', CHANGE);
      times.push([first, await timed(copy)]);
    }
    for (const [at, name] of ['first copy', 'after a change of 1 MB'].entries()) {
      const [plain = 0, exported = 0] = times.map((each) => each[at]);
      rows.push([
        `${name}, round ${round}`,
        ...[plain, exported].map((ms) => `${(ms / 1000).toFixed(1)} s`),
        (exported / plain).toFixed(2),
      ]);
    }
  }
  const digest = 'cd "$1" && find . -type f -print0 | sort -z | xargs -0 cat | cksum';
  const [original, copied] = await Promise.all([
    onMaster(['sh', '-c', digest, 'sh', VOLUME]),
    host.exec(['sh', '-c', digest, 'sh', '/srv/copy/covey-export/volumes/data']),
  ]);
  if (original !== copied) throw new Error('The exported files differ from those in the volume.');
  print(
    `\n${markdown([`${MEGABYTES} MB`, 'rsync', 'export', 'ratio'], rows)}\n\nThe target for the first copy is at most 1.5.`,
  );
} finally {
  await Promise.all([host.remove(), covey('app', 'destroy', APP, '--yes', '--wait').catch(print)]);
  const cleanup =
    'rm -f "$2"; for each in /var/lib/buttervolume/snapshots/"$1"_*; do [ ! -e "$each" ] || btrfs subvolume delete "$each"; done';
  await onMaster(['sh', '-ec', cleanup, 'sh', APP, KEY]);
  await rm(home, { recursive: true, force: true });
}
