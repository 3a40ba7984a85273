// Measures `covey cluster init` on three empty servers, compared with one. It has the same
// requirements as the lab.
// Usage: `npm run bench:setup`
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../lab/run.ts';
import { root } from '../lab/settings.ts';
import { createSystemdMachines } from '../lab/systemd/machines.ts';
import { version } from '../src/lib/version.ts';
import { markdown } from './markdown.ts';

const INIT_OPTIONS = ['--certificates', 'internal', '--store-size', '2G'];

const log = (line: string): void => void process.stderr.write(`${line}\n`);

/** Installs the CLI as a user would, and returns its path. */
async function installCli(directory: string): Promise<string> {
  await run(['npm', 'pack', '--pack-destination', directory], { cwd: root });
  const tarball = join(directory, `covey-${version}.tgz`);
  await run(['npm', 'install', '--global', '--prefix', directory, tarball], { cwd: directory });
  return join(directory, 'bin/covey');
}

/** Returns the seconds that it takes to set up a cluster on this many new servers. */
async function measureInit(covey: string, directory: string, count: number): Promise<number> {
  const home = await mkdtemp(join(directory, 'home-'));
  const machines = await createSystemdMachines(home, log);
  try {
    const names = Array.from({ length: count }, (_, index) => `server${index + 1}`);
    for (const name of names) await machines.add(name, 'trixie');
    const environment = [`HOME=${home}`, `PATH=${machines.programs}:${process.env.PATH}`];
    const targets = names.map((name) => `root@${name}`);
    const startedAt = performance.now();
    await run(['env', '-i', ...environment, covey, 'cluster', 'init', ...targets, ...INIT_OPTIONS]);
    return (performance.now() - startedAt) / 1000;
  } finally {
    await machines.remove();
  }
}

const directory = await mkdtemp(join(tmpdir(), 'covey-bench-setup-'));
try {
  const covey = await installCli(directory);
  const one = await measureInit(covey, directory, 1);
  const three = await measureInit(covey, directory, 3);
  const row = (count: number, seconds: number): string[] => [
    `${count}`,
    `${seconds.toFixed(0)} s`,
    (seconds / one).toFixed(1),
  ];
  process.stdout.write(`${markdown(['Servers', 'Duration', 'Ratio'], [row(1, one), row(3, three)])}\n`);
} finally {
  await rm(directory, { recursive: true });
}
