import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import type { RunResult } from '../../lab/run.ts';
import type { Occurrence__Output as Occurrence } from '../../src/generated/covey/v1/Occurrence.ts';
import { changePeerSettings, restorePeerSettings, waitForPeer } from './peer-settings.ts';
import { deploy, destroy, eventually, must, type PublishedApp, publish, runOn } from './support.ts';

const PID = '/tmp/covey-watch.pid';
const PORT = 7799;
/** Allows for a loaded host. An event normally arrives in under a second. */
const EVENT_TIMEOUT_MS = 30_000;

/** A webhook receiver that runs on a machine and prints each request body as one line. */
const receiver = `require('http').createServer((request, response) => {
  let body = '';
  request.on('data', (part) => (body += part));
  request.on('end', () => { console.log(body); response.end(); });
}).listen(${PORT})`;

let app: PublishedApp;
let watching: Promise<RunResult>;
const watchedEvents: Occurrence[] = [];

/** Returns the events that the webhook receiver has logged, in order. */
async function received(): Promise<(Occurrence & { from: string })[]> {
  const lines = (await must('node1', 'docker', 'logs', 'covey-hook')).split('\n');
  return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line));
}

beforeAll(async () => {
  app = await publish('watch');
  await destroy(app.http);
  await runOn('node1', ['docker', 'rm', '--force', 'covey-hook']);
  const image = (await must('node1', 'docker', 'inspect', '--format', '{{.Image}}', 'covey-peer')).trim();
  const run = [
    'docker',
    'run',
    '--detach',
    '--name',
    'covey-hook',
    '--network',
    'host',
    '--entrypoint',
    'node',
  ];
  await must('node1', ...run, image, '-e', receiver);
  const url = `http://${await lab.address('node1')}:${PORT}/`;
  await changePeerSettings(() => ({ webhooks: [{ url }] }));
  const command = ['sh', '-c', `echo $$ > ${PID}; exec covey watch --json`];
  watching = runOn('node1', command, {
    onLine: (line) => {
      if (line.startsWith('{')) watchedEvents.push(JSON.parse(line) as Occurrence);
    },
  });
  await eventually(
    async () => watchedEvents,
    ([first]) => first?.kind === 'watch.begun',
  );
});
afterAll(async () => {
  if (app === undefined) return;
  await lab.start('node3');
  await waitForPeer('node3');
  await restorePeerSettings();
  await runOn('node1', ['docker', 'rm', '--force', 'covey-hook']);
  await destroy(app.http);
});

/** Waits until `covey cluster watch` has printed a matching event and the webhook has received it. */
async function expectEvent(kind: string, fields: Partial<Occurrence>, timeoutMs: number): Promise<void> {
  const matches = (each: Occurrence) =>
    each.kind === kind &&
    Object.entries(fields).every(([key, value]) => each[key as keyof Occurrence] === value);
  await eventually(
    async () => watchedEvents.map((each) => `${each.kind} ${each.app} ${each.node}`),
    () => watchedEvents.some(matches),
    timeoutMs,
  );
  await eventually(received, (all) => all.some(matches), timeoutMs);
}

describe('cluster events in `covey watch` and webhooks', () => {
  it('report a deploy on another node', async () => {
    await deploy('node2', app.http, '--master', 'node2');
    await expectEvent('operation.started', { app: app.name, node: 'node2' }, EVENT_TIMEOUT_MS);
    await expectEvent('app.deployed', { app: app.name, node: 'node2' }, EVENT_TIMEOUT_MS);
    await expectEvent('container.started', { app: app.name, node: 'node2' }, EVENT_TIMEOUT_MS);
    await expectEvent('operation.done', { app: app.name, node: 'node2' }, EVENT_TIMEOUT_MS);
  });

  it('report a killed container', async () => {
    await must('node2', 'docker', 'kill', `${app.project}-web-1`);
    await expectEvent('container.died', { app: app.name, node: 'node2' }, EVENT_TIMEOUT_MS);
    await must('node2', 'docker', 'start', `${app.project}-web-1`);
    await eventually(
      async () =>
        watchedEvents.filter(({ kind, app: name }) => kind === 'container.started' && name === app.name),
      (all) => all.length === 2,
      EVENT_TIMEOUT_MS,
    );
  });

  it('report a lost machine and its return', async () => {
    await lab.kill('node3');
    await expectEvent('node.lost', { node: 'node3' }, EVENT_TIMEOUT_MS);
    await lab.start('node3');
    await expectEvent('node.back', { node: 'node3' }, 180_000);
  });

  it('are each sent once, by one peer, in causal order', async () => {
    const relevant = (await received()).filter(
      (each) => each.app === app.name || (each.node === 'node3' && each.kind.startsWith('node.')),
    );
    for (const kind of ['operation.started', 'app.deployed', 'operation.done', 'container.died']) {
      const texts = relevant.filter((each) => each.kind === kind).map(({ from, text }) => `${from}: ${text}`);
      expect(texts).toEqual([expect.any(String)]);
    }
    // A booting machine may be lost and back several times. The same peer must report each change.
    for (const kind of ['node.lost', 'node.back']) {
      const senders = relevant.filter((each) => each.kind === kind).map(({ from }) => from);
      expect(new Set(senders).size).toBe(1);
    }
    const kinds = watchedEvents
      .filter(({ app: name, node }) => name === app.name || node === 'node3')
      .map(({ kind }) => kind);
    const order = ['operation.started', 'app.deployed', 'container.died', 'node.lost', 'node.back'];
    expect([...new Set(kinds.filter((kind) => order.includes(kind)))]).toEqual(order);
  });

  it('stop on Ctrl-C with exit status 130', async () => {
    await must('node1', 'sh', '-c', `kill -INT "$(cat ${PID})"`);
    expect((await watching).exitCode).toBe(130);
  });
});
