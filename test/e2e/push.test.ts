import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { run } from '../../lab/run.ts';
import { root } from '../../lab/settings.ts';
import { identify } from '../../src/app/identity.ts';
import {
  composeFile,
  covey,
  destroy,
  dropSnapshots,
  eventually,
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
  await lab.start('node1');
  await eventually(
    () => covey('node1', 'health'),
    ({ exitCode }) => exitCode === 0,
    180_000,
  );
  await destroy(REPO);
  await rm(directory, { recursive: true });
});

/** Commits a release and pushes it like a user who has only a local repository and the CLI. */
async function push(node: NodeName, release: string, ...args: string[]): Promise<string> {
  await writeFile(join(shop, 'release'), `${release}\n`);
  const git = ['git', '-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  await run([...git, 'add', '.'], { cwd: shop });
  await run([...git, 'commit', '--quiet', '--message', release], { cwd: shop });
  const { exitCode, all } = await execa(process.execPath, [join(root, 'bin/covey'), 'push', ...args], {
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
  return all;
}

async function expectServed(release: string, nodes: readonly NodeName[] = NODES): Promise<void> {
  for (const node of nodes) {
    const page = await requestVia(node, { host: HOST, path: '/release' });
    expect([node, page.status, page.body]).toEqual([node, 200, `${release}\n`]);
  }
}

it('`covey push` deploys a local repository, and the app can then be moved, even after a node is lost', async () => {
  await run(['git', 'init', '--quiet', '--initial-branch=master'], { cwd: shop });
  await push('node3', 'one', '--master', 'node1', '--slave', 'node2');
  await expectServed('one');
  expect((await requestVia('node3', { host: HOST, path: '/notes', form: { text: 'kept' } })).status).toBe(
    201,
  );

  await push('node1', 'two');
  await expectServed('two');
  expect(await record(app.name)).toMatchObject({ repo_url: REPO, master: 'node1', slave: 'node2' });

  const moved = await covey('node2', 'deploy', REPO, 'master', '--master', 'node2', '--slave', 'node1');
  expect([moved.exitCode, moved.stderr]).toEqual([0, '']);
  await expectServed('two');

  // node1 receives this push and then dies. The next deploy must find the commit on the master and
  // the slave.
  await push('node1', 'three', '--master', 'node2', '--slave', 'node3');
  await lab.kill('node1');
  await eventually(
    () => must('node3', 'covey', 'nodes'),
    (output) => /^node1 .*failed/m.test(output),
    120_000,
  );
  const again = await covey('node3', 'deploy', REPO, 'master', '--master', 'node3', '--slave', 'node2');
  expect([again.exitCode, again.stderr]).toEqual([0, '']);
  await expectServed('three', ['node2', 'node3']);
  await push('node2', 'four');
  await expectServed('four', ['node2', 'node3']);
  expect((await requestVia('node2', { host: HOST, path: '/notes' })).body).toBe('text=kept\n');
});
