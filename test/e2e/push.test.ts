import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { run } from '../../lab/run.ts';
import { root } from '../../lab/settings.ts';
import { identify } from '../../src/app/identity.ts';
import { postNote } from './placement.ts';
import {
  composeFile,
  deploy,
  destroy,
  dropSnapshots,
  must,
  NODES,
  type NodeName,
  record,
  requestVia,
} from './support.ts';

const HOST = 'pushed.lab';
const REPO = 'covey:pushed';
const app = identify(REPO, 'master');
let directory: string;
let shop: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-pushed-'));
  shop = join(directory, 'pushed');
  await cp(new URL('app/', import.meta.url).pathname, shop, { recursive: true });
  await writeFile(join(shop, 'docker-compose.yml'), composeFile(HOST));
  await mkdir(join(directory, 'tls'));
  for (const name of ['ca.pem', 'operator.pem', 'operator.key'])
    await writeFile(join(directory, 'tls', name), await must('node1', 'cat', `/etc/covey/tls/${name}`), {
      mode: 0o600,
    });
  await destroy(REPO);
  await must('node1', 'consul', 'kv', 'delete', `covey/pushed/${app.name}`);
  await dropSnapshots(app);
});
afterAll(async () => {
  await destroy(REPO);
  await dropSnapshots(app);
  await rm(directory, { recursive: true });
});

/** Commits a release and pushes it like a user who has only a local repository and the CLI. */
async function push(node: NodeName, release: string, ...args: string[]): Promise<void> {
  await writeFile(join(shop, 'release'), `${release}\n`);
  const git = ['git', '-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  await run([...git, 'add', '.'], { cwd: shop });
  await run([...git, 'commit', '--quiet', '--message', release], { cwd: shop });
  const { exitCode, all } = await execa(process.execPath, [join(root, 'bin/covey'), 'app', 'push', ...args], {
    env: {
      PATH: process.env.PATH,
      COVEY_TLS_DIR: join(directory, 'tls'),
      COVEY_PEERS: `${await lab.address(node)}:7700`,
    },
    extendEnv: false,
    reject: false,
    stdin: 'ignore',
    cwd: shop,
    all: true,
  });
  expect({ exitCode, all }).toEqual({ exitCode: 0, all: expect.stringContaining(`http://${HOST}`) });
}

async function expectServed(release: string): Promise<void> {
  for (const node of NODES) {
    const page = await requestVia(node, { host: HOST, path: '/release' });
    expect([node, page.status, page.body]).toEqual([node, 200, `${release}\n`]);
  }
}

it('`covey app push` deploys a local repository, and a second push through another node needs no options', async () => {
  await run(['git', 'init', '--quiet', '--initial-branch=master'], { cwd: shop });
  await push('node3', 'one', '--master', 'node1', '--replica', 'node2');
  await expectServed('one');
  await postNote('node3', HOST, 'kept');
  await push('node1', 'two', '--wait');
  await expectServed('two');
  expect(await record(app.name)).toMatchObject({ repo_url: REPO, master: 'node1', slave: 'node2' });
});

it('the app moves to its replica with the pushed commits, which that node has stored', async () => {
  await deploy('node2', REPO, '--master', 'node2', '--replica', 'node1', '--wait');
  await expectServed('two');
  expect((await requestVia('node3', { host: HOST, path: '/notes' })).body).toBe('text=kept\n');
});
