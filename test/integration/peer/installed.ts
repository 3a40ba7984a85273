import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect } from 'vitest';
import { run } from '../../../lab/run.ts';
import { root } from '../../../lab/settings.ts';
import { version } from '../../../src/lib/version.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { at, certificates, start } from '../cli/runs.ts';

/** A folder outside of the checkout: there npm knows nothing of it. */
export let folder: string;
let dockerConfig: string;

/** For a file of tests: a folder to install into. */
export function useFolder(): void {
  beforeAll(async () => {
    ({ dockerConfig } = await dockerTools());
    folder = await mkdtemp(join(tmpdir(), 'covey-package-'));
  });
  afterAll(() => rm(folder, { recursive: true }));
}

/** Makes the package of this checkout; returns its file. */
export async function pack(): Promise<string> {
  await run(['npm', 'pack', '--pack-destination', folder], { cwd: root });
  return join(folder, `covey-${version}.tgz`);
}

/**
 * Installs covey as a user does, but below `folder`. `source`: a package's file or a URL. Returns
 * the folder that npm calls its prefix.
 */
export async function install(source: string, name: string): Promise<string> {
  const prefix = join(folder, name);
  // Since version 12 npm takes nothing from git unless it is told to.
  await run(['npm', 'install', '--global', '--allow-git=root', '--prefix', prefix, source], { cwd: folder });
  return prefix;
}

/** A Node of that major version, as npm has it; returns its program. */
export async function nodeOf(major: number): Promise<string> {
  const name = `node-linux-${process.arch}`;
  const prefix = join(folder, `node-${major}`);
  await mkdir(prefix);
  await run(['npm', 'install', '--prefix', prefix, `${name}@${major}`], { cwd: prefix });
  return join(prefix, 'node_modules', name, 'bin/node');
}

/** Runs an installed covey by a Node, with nothing of our own environment that it would look at. */
export const runInstalled = (prefix: string, node: string, args: string[]) =>
  execa(node, [join(prefix, 'bin/covey'), ...args], {
    env: {
      PATH: '/usr/local/bin:/usr/bin:/bin',
      DOCKER_CONFIG: dockerConfig,
      COVEY_TLS_DIR: certificates.dir('alice'),
    },
    extendEnv: false,
    reject: false,
    stdin: 'ignore',
    cwd: folder,
    timeout: 60_000,
  });

/**
 * What somebody with a laptop does first: looks at the command, checks a folder, makes
 * certificates, asks a peer.
 */
export async function expectWorks(prefix: string, node: string): Promise<void> {
  const app = await mkdtemp(join(folder, 'app-'));
  await writeFile(join(app, 'compose.yaml'), 'services: { web: { image: "nginx:1" } }\n');
  const apps = [{ name: 'shop_master.ddb14', repo: 'r', branch: 'b', master: 'node1' }];
  const served = await start({ Apps: async () => ({ apps }) });
  const runs: [string[], string][] = [
    [['--version'], version],
    [['--help'], 'Usage: covey'],
    [['completion', 'bash'], 'complete'],
    [['check', app], 'containers:\n  web'],
    [['ca', 'init', '--dir', join(app, 'ca')], join(app, 'ca')],
    [['apps', ...at(served)], 'shop_master.ddb14'],
  ];
  for (const [args, said] of runs) {
    const { exitCode, stdout, stderr } = await runInstalled(prefix, node, args);
    expect({ args, exitCode, stderr, stdout }).toEqual({
      args,
      exitCode: 0,
      stderr: '',
      stdout: expect.stringContaining(said),
    });
  }
}
