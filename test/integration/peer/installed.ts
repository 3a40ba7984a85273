import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect } from 'vitest';
import { run } from '../../../lab/run.ts';
import { root } from '../../../lab/settings.ts';
import { version } from '../../../src/lib/version.ts';
import { builtPackage } from '../../support/built-package.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { certificates, peerArgs, startFakePeer } from '../cli/run-cli.ts';

/** A directory outside the checkout, so that npm does not find the project's package.json. */
export let tempDir: string;
let dockerConfig: string;

/** Creates the installation directory for a test file. */
export function useInstallDirectory(): void {
  beforeAll(async () => {
    ({ dockerConfig } = await dockerTools());
    tempDir = await mkdtemp(join(tmpdir(), 'covey-package-'));
  });
  afterAll(() => rm(tempDir, { recursive: true }));
}

/** Packs this checkout with npm and returns the path of the tarball. */
export async function pack(): Promise<string> {
  // A build would empty `dist` while other tests read it.
  const flags = builtPackage ? ['--ignore-scripts'] : [];
  await run(['npm', 'pack', ...flags, '--pack-destination', tempDir], { cwd: root });
  return join(tempDir, `covey-${version}.tgz`);
}

/**
 * Installs covey as a user would, but into the test's directory. `source` is a tarball or a URL.
 * Returns the npm prefix.
 */
export async function install(source: string, name: string, ...flags: string[]): Promise<string> {
  const prefix = join(tempDir, name);
  // Since version 12, npm installs from git only if that is explicitly allowed.
  await run(['npm', 'install', '--global', '--allow-git=root', '--prefix', prefix, ...flags, source], {
    cwd: tempDir,
  });
  return prefix;
}

/** Installs that major version of Node.js from npm and returns the path of its binary. */
export async function installNode(major: number): Promise<string> {
  const name = `node-linux-${process.arch}`;
  const prefix = join(tempDir, `node-${major}`);
  await mkdir(prefix);
  await run(['npm', 'install', '--prefix', prefix, `${name}@${major}`], { cwd: prefix });
  return join(prefix, 'node_modules', name, 'bin/node');
}

/**
 * Runs an installed covey with the given Node.js binary, without inheriting the test's environment.
 */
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
    cwd: tempDir,
    timeout: 60_000,
  });

/**
 * Runs the first commands that a new user would: show the help, check an app, create a CA and query
 * a peer.
 */
export async function expectWorks(prefix: string, node: string): Promise<void> {
  const app = await mkdtemp(join(tempDir, 'app-'));
  await writeFile(join(app, 'compose.yaml'), 'services: { web: { image: "nginx:1" } }\n');
  const apps = [{ name: 'shop_master.ddb14', repo: 'r', branch: 'b', master: 'node1' }];
  const peer = await startFakePeer({ Apps: async () => ({ apps }) });
  const runs: [string[], string][] = [
    [['--version'], version],
    [['--help'], 'Usage: covey'],
    [['completion', 'bash'], 'complete'],
    [['check', app], 'containers:\n  web'],
    [['cluster', 'ca', 'init', '--dir', join(app, 'ca')], join(app, 'ca')],
    [['app', 'list', ...peerArgs(peer)], 'shop_master.ddb14'],
  ];
  for (const [args, expected] of runs) {
    const { exitCode, stdout, stderr } = await runInstalled(prefix, node, args);
    expect({ args, exitCode, stderr, stdout }).toEqual({
      args,
      exitCode: 0,
      stderr: '',
      stdout: expect.stringContaining(expected),
    });
  }
}
