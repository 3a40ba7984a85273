// The tests run in order, on one app.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import { resourcesOn } from '../../e2e/placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
} from '../../e2e/support.ts';
import { startTraffic } from '../../e2e/traffic.ts';
import { suggestionIn } from '../../e2e/up/laptop.ts';

const HOST = 'start-stop.lab';

/** The worker exits at once if its secret is "bad". */
const WORKER = `    depends_on: [worker]
  worker:
    build: .
    restart: always
    environment: { MODE: }
    command: ['sh', '-c', '[ "$$MODE" != bad ] && exec perl /srv/server.pl']`;

let app: PublishedApp;

const cli = (...args: string[]) => must('node3', 'covey', ...args);
const get = (node: string, path: string) => requestVia(node, { host: HOST, path });
const workerMode = () => cli('exec', app.name, 'worker', '--', 'sh', '-c', 'echo "$MODE"');
const setMode = (value: string) =>
  must('node3', 'sh', '-c', 'printf %s "$1" | covey secret set "$2" MODE', 'sh', value, app.name);

async function runningServices(node: string): Promise<string[]> {
  const filter = `label=com.docker.compose.project=${app.project}`;
  const format = '{{.Label "com.docker.compose.service"}}';
  const output = await must(node, 'docker', 'ps', '--filter', filter, '--format', format);
  return output.split('\n').filter(Boolean).toSorted();
}

async function appReply(): Promise<{ app: { state: string }; problems: string[] }> {
  return JSON.parse((await covey('node3', 'app', 'show', app.name, '--json')).stdout);
}

const settlesAs = (state: string) =>
  eventually(appReply, (reply) => reply.app.state === state && reply.problems.length === 0, 30_000);

beforeAll(async () => {
  app = await publish('start-stop', { compose: composeFile(HOST, WORKER) });
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
  await requestVia('node3', { host: HOST, path: '/notes', form: { text: 'kept' } });
});
afterAll(async () => {
  await destroy(app.http);
  await covey('node1', 'secret', 'remove', app.name, 'MODE', '--force');
  await dropSnapshots(app);
});

describe('covey restart', () => {
  it('passes a new secret, fails no request and creates no release', async () => {
    const before = await record(app.name);
    await setMode('good');
    const traffic = startTraffic(HOST, '/release');
    await cli('restart', app.name);
    expect((await traffic.end()).failed).toEqual([]);
    expect(await workerMode()).toBe('good\n');
    expect(await record(app.name)).toEqual(before);
  });

  it('returns to the previous secret if a service fails with the new one', async () => {
    await setMode('bad');
    const { exitCode, stderr } = await covey('node3', 'restart', app.name, 'worker');
    expect({ exitCode, stderr }).toEqual({ exitCode: 2, stderr: expect.stringContaining('previous values') });
    expect(await workerMode()).toBe('good\n');
    await setMode('good');
  });
});

describe('covey stop', () => {
  it('keeps a stopped dependency stopped when the app restarts', async () => {
    await cli('stop', app.name, 'worker');
    expect(await cli('restart', app.name)).toContain('stays stopped');
    expect(await runningServices('node1')).toEqual(['web']);
    expect((await get('node2', '/release')).status).toBe(200);
    await settlesAs('live');
  });

  it('shows the maintenance page on every node, and is not a problem', async () => {
    await cli('stop', app.name);
    expect(await cli('stop', app.name)).toContain('already stopped');
    for (const node of NODES) expect((await get(node, '/release')).status).toBe(503);
    expect(await runningServices('node1')).toEqual([]);
    await settlesAs('stopped');
  });

  it('survives a move, and the command that a restart suggests starts the app with its data', async () => {
    const moved = await cli('move', app.name, '--to', 'node2', '--same-commit', '--wait');
    expect(moved).toContain('stays stopped');
    expect(await runningServices('node2')).toEqual([]);
    const { stderr } = await covey('node3', 'restart', app.name);
    await must('node3', 'sh', '-c', suggestionIn(stderr, 'covey start'));
    expect(await runningServices('node2')).toEqual(['web', 'worker']);
    for (const node of NODES) expect((await get(node, '/notes')).body).toBe('text=kept\n');
    expect(await cli('app', 'history', app.name)).toMatch(/\bstop\b/);
  });
});

describe('a stopped app whose master loses power', () => {
  async function bootNode2(): Promise<void> {
    await lab.start('node2');
    await waitForPeer('node2');
  }

  beforeAll(async () => {
    await cli('stop', app.name);
  });
  afterAll(async () => {
    await bootNode2();
    // The old master may save its volume as a snapshot, which the cleanup has to delete too.
    await eventually(
      () => resourcesOn(app, 'node2'),
      ({ volumes }) => volumes === 0,
      90_000,
    );
  });

  it('stays stopped after the boot, and a one-off command still gets its secrets', async () => {
    await lab.kill('node2');
    await bootNode2();
    await settlesAs('stopped');
    expect(await runningServices('node2')).toEqual([]);
    expect(await cli('run', app.name, 'worker', '--', 'sh', '-c', 'echo "$MODE"')).toBe('good\n');
  });

  it('stays stopped after a failover, and then starts from the replica', async () => {
    await lab.kill('node2');
    await eventually(
      () => cli('node', 'list'),
      (output) => /^node2 .*failed/m.test(output),
      120_000,
    );
    expect(await cli('move', app.name, '--to', 'node1', '--from-replica', '--yes')).toContain(
      'stays stopped',
    );
    expect(await runningServices('node1')).toEqual([]);
    expect((await get('node3', '/release')).status).toBe(503);
    await cli('start', app.name);
    expect((await get('node3', '/notes')).body).toBe('text=kept\n');
  });
});
