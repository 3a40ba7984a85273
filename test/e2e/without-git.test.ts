import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { cutOffGit, reconnectGit } from './fault-injection.ts';
import {
  covey,
  deploy,
  destroy,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
} from './support.ts';

const HOST = 'without-git.lab';
let app: PublishedApp;

beforeAll(async () => {
  app = await publish('without-git');
  await reconnectGit();
  await destroy(app.http);
  await deploy('node1', app.http, '--master', 'node3');
});
afterEach(() => reconnectGit());
afterAll(async () => {
  await reconnectGit();
  await destroy(app.http);
});

/** Lists the app's directories in a node's /deploy, including hidden leftovers. */
const releaseDirs = async (node: NodeName) =>
  (await must(node, 'ls', '-A', '/deploy')).split('\n').filter((name) => name.includes(app.name));
const journal = async () =>
  (await runOn('node1', ['consul', 'kv', 'get', `covey/journal/${app.name}`])).stdout;

/** Checks that the app is unchanged and that no node has a directory of another release. */
async function expectUnchanged(before: Record<string, unknown> | undefined): Promise<void> {
  expect(await record(app.name)).toEqual(before);
  for (const node of NODES) {
    const page = await requestVia(node, { host: HOST, path: '/release' });
    expect([node, page.status, page.body.trim()]).toEqual([node, 200, 'one']);
    expect([node, await releaseDirs(node)]).toEqual([
      node,
      node === 'node3' ? [`${app.name}-${before?.deploy_id}`] : [],
    ]);
  }
  expect(await journal()).toBe('');
}

// The acceptance matrix (acceptance/table.ts) covers deploys to a master that cannot reach git.
describe('a node that cannot reach git', () => {
  it('can be the master in `--plan`, which leaves no directory on any node', async () => {
    const before = await record(app.name);
    await cutOffGit(app, 'node1');
    const { stdout } = await deploy('node1', app.http, '--master', 'node1', '--slave', 'node2', '--plan');
    expect(stdout).toMatch(/node2 +fetch commit [0-9a-f]{10} from node1/);
    await expectUnchanged(before);
  });
});

describe('a repository that no node can reach', () => {
  it('makes the deploy fail with an error that names every node, and nothing changes', async () => {
    const before = await record(app.name);
    const containers = await must('node3', 'docker', 'ps', '--no-trunc', '--format', '{{.ID}}');
    await cutOffGit(app, 'node1', 'node2', 'node3');
    for (const [master, slave] of [
      ['node3', 'node1'],
      ['node1', 'node2'],
    ]) {
      const { exitCode, stderr } = await covey(
        'node2',
        'deploy',
        app.http,
        'master',
        ...['--master', `${master}`, '--slave', `${slave}`, '--wait'],
      );
      expect(exitCode).toBe(69);
      expect(stderr).toContain('No live node can reach the repository');
      for (const node of NODES) expect(stderr).toContain(node);
    }
    expect(await must('node3', 'docker', 'ps', '--no-trunc', '--format', '{{.ID}}')).toBe(containers);
    await expectUnchanged(before);
  });
});
