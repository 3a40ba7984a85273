import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  expectOn,
  HOST,
  publishMultiNodeApp,
  publishOn,
  releaseDirsByNode,
  servedReleases,
} from '../e2e/multi-node-app.ts';
import {
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  record,
} from '../e2e/support.ts';
import { startTraffic } from '../e2e/traffic.ts';

let app: PublishedApp;
beforeAll(async () => {
  app = await publishMultiNodeApp();
  await deploy('node3', app.http, '--master', 'node1');
});
afterAll(() => destroy(app.http));

describe('a service on all nodes', () => {
  it('keeps the old release on every node if the new one does not start', async () => {
    await publishOn('all', 'broken', '    command: "false"');
    const traffic = startTraffic(HOST, '/release');
    const { exitCode, stderr } = await covey('node2', 'deploy', app.http, 'master', '--master', 'node1');
    expect(exitCode).not.toBe(0);
    expect(stderr).toContain('The operation was undone.');
    expect((await traffic.end()).failed).toEqual([]);
    await expectOn(app, NODES);
    expect(await servedReleases()).toEqual(['200 one']);
  });

  it('is served by the other nodes if the master’s container is missing, and a deploy recreates it', async () => {
    await must('node1', 'docker', 'rm', '-f', `${app.project}-web-1`);
    await eventually(
      () => servedReleases(),
      (found) => `${found}` === '200 one',
    );
    await publishOn('all', 'mended');
    const traffic = startTraffic(HOST, '/release');
    await deploy('node2', app.http, '--master', 'node1');
    expect((await traffic.end()).failed).toEqual([]);
    await expectOn(app, NODES);
    expect(await servedReleases()).toEqual(['200 mended']);
  });

  it('changes its master without a failed request, and the old master runs the new release too', async () => {
    await publishOn('all', 'three');
    const traffic = startTraffic(HOST, '/release');
    await deploy('node2', app.http, '--master', 'node2');
    expect((await traffic.end()).failed).toEqual([]);
    await expectOn(app, NODES);
    expect(await servedReleases()).toEqual(['200 three']);
  });

  it('is removed completely from a node that `covey.nodes` no longer lists', async () => {
    await publishOn('node1,node2', 'five');
    const traffic = startTraffic(HOST, '/release');
    // Use --wait, because a node may still hold the lock to catch up with the last release.
    await deploy('node1', app.http, '--master', 'node2', '--wait');
    expect((await traffic.end()).failed).toEqual([]);
    await expectOn(app, ['node1', 'node2']);
    expect(await must('node3', 'ls', '/deploy')).not.toContain(app.name);
  });

  it('is not deployed if `covey.nodes` lists an unknown node', async () => {
    await publishOn('node1,node9', 'none');
    const args = ['deploy', app.http, 'master', '--master', 'node1', '--wait'];
    const { exitCode, stderr } = await covey('node1', ...args);
    expect(exitCode).not.toBe(0);
    expect(stderr).toContain('The label `covey.nodes` lists nodes that are not in the cluster: node9.');
    await expectOn(app, ['node1', 'node2']);
  });

  it('runs from the recorded release directory on the other nodes after a redeploy of the same commit', async () => {
    await publishOn('all', 'six');
    for (const _ of ['first', 'again']) await deploy('node1', app.http, '--master', 'node2', '--wait');
    const directory = `/deploy/${app.name}-${(await record(app.name))?.deploy_id}`;
    expect(await releaseDirsByNode(app)).toMatchObject({ node1: directory, node3: directory });
  });
});
