// Measures how much backup storage a day of small changes uses, compared with restic on a plain
// copy of the same volume. Runs in the lab and has the same requirements.
// Usage: `npm run bench:backups -- [--size MIB] [--times N]`
// docs/design/benchmarks.md explains the table that it prints.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import * as lab from '../lab/lab.ts';
import { identify } from '../src/app/identity.ts';
import { markdown } from './markdown.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({
  options: { size: { type: 'string', default: '256' }, times: { type: 'string', default: '24' } },
});

const COMPOSE = `services:
  web:
    image: debian:trixie-slim
    command: [sleep, infinity]
    stop_grace_period: 0s
    volumes: ["data:/data"]
volumes:
  data:
    driver: anybox/buttervolume:latest
`;

const STORE = '/var/lib/buttervolume';
const [COVEY_REPOSITORY, PLAIN_REPOSITORY, COPY] = ['ours', 'plain', 'copy'].map(
  (name) => `${STORE}/bench-${name}`,
) as [string, string, string];
const PASSWORD = 'RESTIC_PASSWORD=only-for-the-bench';

/** Writes one large file that stands for a database, and a directory of small files. */
const FILL = `cd "$1"; head -c "$2"M /dev/urandom > db; mkdir -p files
for each in $(seq 1000); do head -c 20000 /dev/urandom > files/$each; done; sync`;

/** Simulates one hour: rewrites 40 random pages of 8 KiB in the database and adds five files. */
const CHANGE = `cd "$1"
for each in $(seq 40); do
  offset=$(shuf -i 0-$(($2 * 128 - 1)) -n 1)
  dd if=/dev/urandom of=db bs=8192 count=1 seek=$offset conv=notrunc status=none
done
for each in $(seq 5); do head -c 20000 /dev/urandom > files/$3-$each; done; sync`;

const print = (text: string) => void process.stdout.write(`${text}\n`);

async function execOrThrow(node: string, argv: readonly string[], input?: string): Promise<string> {
  const { stdout, stderr, exitCode } = await lab.exec(node, argv, input === undefined ? {} : { input });
  if (exitCode !== 0)
    throw new Error(`${argv.join(' ')} on ${node} exited with status ${exitCode}: ${stderr}`);
  return stdout;
}

const script = (node: string, text: string, ...args: string[]) =>
  execOrThrow(node, ['sh', '-ec', text, 'sh', ...args]);
const sizeOf = async (node: string, directory: string) =>
  Number((await execOrThrow(node, ['du', '--bytes', '--summarize', directory])).split('\t')[0]);

async function publish(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-bench-'));
  try {
    await writeFile(join(directory, 'compose.yaml'), COMPOSE);
    return (await lab.publish(directory, 'bench-backups')).http;
  } finally {
    await rm(directory, { recursive: true });
  }
}

await lab.up(3, { log: print });
const url = await publish();
const { name, project } = identify(url, 'master');
const volume = `${STORE}/volumes/${project}_data`;
/**
 * The two backup methods. Each makes one backup and returns the size of its repository in bytes.
 */
const methods = {
  'covey backup create': async () => {
    await execOrThrow('node2', ['covey', 'backup', 'create', name]);
    return sizeOf('node2', COVEY_REPOSITORY);
  },
  'restic on a plain copy': async () => {
    await script('node1', 'rm -rf "$2"; cp -a --reflink=auto "$1" "$2"', volume, COPY);
    const restic = ['docker', 'exec', '--env', PASSWORD, 'covey-peer', 'restic', '-r', PLAIN_REPOSITORY];
    await execOrThrow('node1', [...restic, 'backup', COPY]);
    return sizeOf('node1', PLAIN_REPOSITORY);
  },
};
type Method = keyof typeof methods;

try {
  await execOrThrow('node1', [
    'covey',
    'app',
    'deploy',
    url,
    'master',
    '--master',
    'node1',
    '--replica',
    'node2',
  ]);
  await execOrThrow('node2', ['mkdir', '-p', COVEY_REPOSITORY]);
  await execOrThrow('node2', ['covey', 'backup', 'store', COVEY_REPOSITORY], PASSWORD);
  // Copy the chunker parameters. Otherwise each repository splits files at different offsets, and
  // the sizes differ by 10% or more.
  const secrets = ['--env', PASSWORD, '--env', `RESTIC_FROM_${PASSWORD.slice('RESTIC_'.length)}`];
  const init = [
    'restic',
    '-r',
    PLAIN_REPOSITORY,
    'init',
    '--from-repo',
    COVEY_REPOSITORY,
    '--copy-chunker-params',
  ];
  await execOrThrow('node2', ['docker', 'exec', ...secrets, 'covey-peer', ...init]);
  const archive = await script('node2', 'tar -C "$1" -cz . | base64 -w 0', PLAIN_REPOSITORY);
  await execOrThrow(
    'node1',
    ['sh', '-ec', 'mkdir "$1"; base64 -d | tar -C "$1" -xz', 'sh', PLAIN_REPOSITORY],
    archive,
  );
  await script('node1', FILL, volume, values.size);
  const results = { 'covey backup create': [], 'restic on a plain copy': [] } as Record<
    Method,
    { stored: number; ms: number }[]
  >;
  for (let hour = 0; hour <= Number(values.times); hour++) {
    if (hour > 0) await script('node1', CHANGE, volume, values.size, `${hour}`);
    for (const method of Object.keys(methods) as Method[]) {
      const startedAt = performance.now();
      results[method].push({ stored: await methods[method](), ms: performance.now() - startedAt });
    }
  }
  const mib = (bytes: number) => `${(bytes / 1024 ** 2).toFixed(1)} MiB`;
  const rows = Object.entries(results).map(([method, all]) => {
    const [first, last] = [all[0]?.stored ?? 0, all.at(-1)?.stored ?? 0];
    const times = all.slice(1).map(({ ms }) => ms / 1_000);
    return [method, mib(first), mib(last - first), `${median(times).toFixed(1)} s`];
  });
  print(`\n${markdown(['way', 'first backup', `the next ${values.times}`, 'each, median'], rows)}`);
} finally {
  await execOrThrow('node1', ['covey', 'app', 'destroy', url, 'master', '--yes', '--wait']);
  await execOrThrow('node1', ['consul', 'kv', 'delete', '-recurse', 'covey/backup']);
  for (const node of ['node1', 'node2']) {
    await execOrThrow(node, ['rm', '-rf', COVEY_REPOSITORY, PLAIN_REPOSITORY, COPY]);
    await script(node, 'btrfs subvolume delete "$1"*', `${STORE}/snapshots/${project}_`);
  }
}
