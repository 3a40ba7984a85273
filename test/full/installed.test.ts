import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { run } from '../../lab/run.ts';
import { root } from '../../lab/settings.ts';
import { deploy, destroy, must, NODES, type PublishedApp, publish, requestVia } from '../e2e/support.ts';
import { install, pack, tempDir, useInstallDirectory } from '../integration/peer/installed.ts';

const TIMEOUT_MS = 600_000;
const options = { log: (line: string) => process.stderr.write(`lab: ${line}\n`) };

useInstallDirectory();
let app: PublishedApp;
let tls: string;

beforeAll(async () => {
  app = await publish('installed');
  await destroy(app.http);
  tls = join(tempDir, 'tls');
  await mkdir(tls);
  for (const name of ['ca.pem', 'operator.pem', 'operator.key'])
    await writeFile(join(tls, name), await must('node1', 'cat', `/etc/covey/tls/${name}`), { mode: 0o600 });
}, TIMEOUT_MS);
afterAll(async () => {
  await lab.reload(options);
  await destroy(app.http);
}, TIMEOUT_MS);

async function expectServed(release: string): Promise<void> {
  for (const node of NODES) {
    const page = await requestVia(node, { host: 'installed.lab', path: '/release' });
    expect([node, page.status, page.body]).toEqual([node, 200, `${release}\n`]);
  }
}

async function cloned(): Promise<string> {
  await run(['git', 'clone', '--quiet', root, join(tempDir, 'clone')]);
  return `git+${pathToFileURL(join(tempDir, 'clone'))}`;
}

it.each([
  ['package', pack],
  ['clone', cloned],
])(
  'the CLI that npm installs from a %s deploys from a machine outside the cluster',
  async (release, source) => {
    const prefix = await install(await source(), `from-${release}`);
    await publish('installed', { release });
    const argv = ['deploy', app.http, 'master', '--master', 'node1', '--slave', 'node2'];
    const { exitCode, all } = await execa(join(prefix, 'bin/covey'), argv, {
      env: { PATH: process.env.PATH, COVEY_TLS_DIR: tls, COVEY_PEERS: `${await lab.address('node1')}:7700` },
      extendEnv: false,
      reject: false,
      stdin: 'ignore',
      cwd: tempDir,
      all: true,
    });
    expect({ exitCode, all }).toEqual({ exitCode: 0, all: expect.stringContaining('http://installed.lab') });
    await expectServed(release);
  },
  TIMEOUT_MS,
);

it(
  'a peer whose image was built from a repository URL deploys an app',
  async () => {
    const image = () => must('node3', 'docker', 'inspect', '--format', '{{.Image}}', 'covey-peer');
    const before = await image();
    await lab.installCommit('node3', 'HEAD', options);
    expect(await image()).not.toBe(before);
    await publish('installed', { release: 'image' });
    await deploy('node3', app.http, '--master', 'node3', '--slave', 'node1');
    await expectServed('image');
  },
  TIMEOUT_MS,
);
