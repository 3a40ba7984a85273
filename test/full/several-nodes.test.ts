import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectOn, HOST, publishOn, releases, running, severalApp } from '../e2e/several.ts';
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
import { visiting } from '../e2e/visiting.ts';

let app: PublishedApp;
beforeAll(async () => {
  app = await severalApp();
  await deploy('node3', app.http, '--master', 'node1');
});
afterAll(() => destroy(app.http));

describe('a service on all nodes', () => {
  it('keeps the old release everywhere where the new one does not get up', async () => {
    await publishOn('all', 'broken', '    command: "false"');
    const visitors = visiting(HOST, '/release');
    const { exitCode, stderr } = await covey('node2', 'deploy', app.http, 'master', '--master', 'node1');
    expect(exitCode).not.toBe(0);
    expect(stderr).toContain('The operation was undone.');
    expect((await visitors.end()).failed).toEqual([]);
    await expectOn(app, NODES);
    expect(await releases()).toEqual(['200 one']);
  });

  it('mends a master whose container is gone, and the others answer meanwhile', async () => {
    await must('node1', 'docker', 'rm', '-f', `${app.project}-web-1`);
    await eventually(
      () => releases(),
      (found) => `${found}` === '200 one',
    );
    await publishOn('all', 'mended');
    const visitors = visiting(HOST, '/release');
    await deploy('node2', app.http, '--master', 'node1');
    expect((await visitors.end()).failed).toEqual([]);
    await expectOn(app, NODES);
    expect(await releases()).toEqual(['200 mended']);
  });

  it('moves to another master, and the old one follows', async () => {
    await publishOn('all', 'three');
    const visitors = visiting(HOST, '/release');
    await deploy('node2', app.http, '--master', 'node2');
    expect((await visitors.end()).failed).toEqual([]);
    await expectOn(app, NODES);
    expect(await releases()).toEqual(['200 three']);
  });

  it('goes from a node that is none of them any more, and leaves nothing there', async () => {
    await publishOn('node1,node2', 'five');
    const visitors = visiting(HOST, '/release');
    // The node that was away may still be at it.
    await deploy('node1', app.http, '--master', 'node2', '--wait');
    expect((await visitors.end()).failed).toEqual([]);
    await expectOn(app, ['node1', 'node2']);
    expect(await must('node3', 'ls', '/deploy')).not.toContain(app.name);
  });

  it('names no node that is not there', async () => {
    await publishOn('node1,node9', 'none');
    const asked = ['deploy', app.http, 'master', '--master', 'node1', '--wait'];
    const { exitCode, stderr } = await covey('node1', ...asked);
    expect(exitCode).not.toBe(0);
    expect(stderr).toContain('The label `covey.nodes` lists nodes that are not in the cluster: node9.');
    await expectOn(app, ['node1', 'node2']);
  });

  it('is as recorded beside the master once the same commit is deployed again', async () => {
    await publishOn('all', 'six');
    for (const _ of ['first', 'again']) await deploy('node1', app.http, '--master', 'node2', '--wait');
    const folder = `/deploy/${app.name}-${(await record(app.name))?.deploy_id}`;
    expect(await running(app)).toMatchObject({ node1: folder, node3: folder });
  });
});
