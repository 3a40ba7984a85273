// Measures `covey cp` of one large file between this machine and a volume, compared with rsync over
// SSH to the same volume. Runs in the lab, and also requires rsync and sshd on this machine.
// Usage: `npm run bench:copy -- [--size MB]`
// docs/design/benchmarks.md explains the table that it prints.
import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import * as lab from '../lab/lab.ts';
import { run } from '../lab/run.ts';
import { images, root } from '../lab/settings.ts';
import { startSshd } from '../test/support/sshd.ts';
import { markdown } from './markdown.ts';
import { operatorEnvironment } from './operator.ts';
import {
  deployReplicatedApp,
  integerOption,
  MASTER,
  printLine,
  runOnNode,
  STORE,
} from './replication/lab-apps.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';

const { values } = parseArgs({ options: { size: { type: 'string', default: '5000' } } });
const megabytes = integerOption('size', values.size, 1, 100_000);
const MEGABYTE = 1_000_000;

const APP = 'benchcopy';
const NODE_KEY = '/root/bench-copy-key';

const cleanup = createCleanup();
const signal = stopSignal();
try {
  await lab.up(3, { log: printLine, signal });
  const home = await mkdtemp(join(tmpdir(), 'covey-bench-copy-'));
  cleanup.add(() => rm(home, { recursive: true }));
  const volume = `${STORE}/volumes/${await deployApp()}_data`;
  const { rsync, host } = await prepareRsync(home, volume);
  const env = await operatorEnvironment(home);
  const cp = (from: string, to: string) =>
    run([process.execPath, join(root, 'bin/covey'), 'cp', from, to], { env, signal });
  const local = join(home, 'file');
  const inApp = `${APP}:writer:/data/file`;
  const removeLocal = async () => {
    if ((await stat(local)).size !== megabytes * MEGABYTE) throw new Error('The copy is incomplete.');
    await rm(local);
  };
  const removeInVolume = () => runOnNode(MASTER, ['rm', `${volume}/file`]);

  // Each copy is the source of the next one.
  await writeFile(local, randomMegabytes(), { signal });
  const rsyncUp = await secondsOf(() => rsync(`${host}:${local}`, '/data/file'), removeLocal);
  const rsyncDown = await secondsOf(() => rsync('/data/file', `${host}:${local}`), removeInVolume);
  const coveyUp = await secondsOf(() => cp(local, inApp), removeLocal);
  const coveyDown = await secondsOf(() => cp(inApp, local), removeLocal);
  const row = (name: string, plain: number, covey: number) => [
    name,
    `${plain.toFixed(1)} s`,
    `${covey.toFixed(1)} s`,
    (covey / plain).toFixed(2),
  ];
  const rows = [row('Upload', rsyncUp, coveyUp), row('Download', rsyncDown, coveyDown)];
  printLine(`\n${markdown([`${megabytes} MB`, 'rsync over SSH', 'covey cp', 'Ratio'], rows)}`);
} finally {
  await cleanup.run();
}

function* randomMegabytes(): Generator<Buffer> {
  for (let index = 0; index < megabytes; index++) yield randomBytes(MEGABYTE);
}

function deployApp(): Promise<string> {
  const app = {
    name: APP,
    files: new URL('soak/app/', import.meta.url),
    services: { writer: { build: '.', init: true, volumes: ['data:/data'] } },
    volumes: { data: { 'covey.replicate': 'off' } },
  };
  return deployReplicatedApp({ ...app, command: 'up' }, cleanup, signal);
}

/** Returns a function that runs rsync on the master, with the volume at /data, and this machine's name. */
async function prepareRsync(directory: string, volume: string) {
  const gateway = (await lab.address(MASTER)).replace(/\d+$/, '1');
  const sshd = await startSshd(directory, gateway);
  if (!sshd) throw new Error('This benchmark requires sshd (package openssh-server).');
  cleanup.add(sshd.stop);
  const input = await readFile(sshd.key, 'utf8');
  await runOnNode(MASTER, ['sh', '-ec', 'umask 077; cat > "$1"', 'sh', NODE_KEY], { input });
  cleanup.add(() => runOnNode(MASTER, ['rm', NODE_KEY]));
  const mounts = [`--volume=${volume}:/data`, `--volume=${NODE_KEY}:/key`];
  const container = ['docker', 'run', '--rm', '--network=host', ...mounts, '--entrypoint=rsync', images.peer];
  const ssh = `--rsh=ssh -i /key -p ${sshd.port} -o StrictHostKeyChecking=accept-new`;
  const rsync = (from: string, to: string) => runOnNode(MASTER, [...container, ssh, from, to], { signal });
  return { rsync, host: `root@${gateway}` };
}

/** Times a copy until it is on disk, so that it leaves no work for the next one. */
async function secondsOf(copy: () => Promise<unknown>, afterwards: () => Promise<unknown>): Promise<number> {
  // A lab store is a file on this machine's disk, so its data needs a second `sync`.
  const flush = () => run(['sh', '-c', 'sync; sync'], { signal });
  await flush();
  const startedAt = performance.now();
  await copy();
  await flush();
  const seconds = (performance.now() - startedAt) / 1000;
  await afterwards();
  return seconds;
}
