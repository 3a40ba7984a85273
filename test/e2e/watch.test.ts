// Cluster events in `covey cluster watch`, a webhook and emails. The tests run in order.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import type { RunResult } from '../../lab/run.ts';
import type { Occurrence__Output as Occurrence } from '../../src/generated/covey/v1/Occurrence.ts';
import { type MailServer, startMailServer } from '../support/mail-server.ts';
import { waitForPeer } from './peer-settings.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  runOn,
} from './support.ts';
import { createLaptop } from './up/laptop.ts';

type WebhookMessage = Occurrence & { from: string };

const PID = '/tmp/covey-watch.pid';
/** Allows for a loaded host. An event normally arrives in under a second. */
const EVENT_TIMEOUT_MS = 30_000;

const cleanup = new AsyncDisposableStack();
const watchedEvents: Occurrence[] = [];
/** The messages that the webhook has received, in order. */
const received: WebhookMessage[] = [];
let app: PublishedApp;
let mail: MailServer;
let watching: Promise<RunResult>;

/** Starts the receiver of the webhook, and returns its URL. */
async function startWebhook(address: string): Promise<string> {
  const server = createServer(async (request, response) => {
    // A power cut can break off a request. A message that never arrives fails the test that awaits it.
    const message = await json(request).catch(() => undefined);
    if (message) received.push(message as WebhookMessage);
    response.end();
  }).listen(0, address);
  await once(server, 'listening');
  cleanup.defer(() => void server.close().closeAllConnections());
  return `http://${address}:${(server.address() as AddressInfo).port}/`;
}

/** Stores each receiver in the cluster settings. */
async function addReceivers(receivers: Record<string, object>): Promise<void> {
  const laptop = await createLaptop('node1');
  cleanup.defer(laptop.remove);
  for (const [name, receiver] of Object.entries(receivers)) {
    await laptop.write('.', { 'receiver.yml': JSON.stringify(receiver) });
    await laptop.covey('.', 'cluster', 'config', 'set', `webhooks.${name}`, '--file', 'receiver.yml');
    cleanup.defer(
      async () => void (await laptop.covey('.', 'cluster', 'config', 'remove', `webhooks.${name}`)),
    );
  }
}

beforeAll(async () => {
  app = await publish('watch');
  await destroy(app.http);
  cleanup.defer(() => destroy(app.http).then(() => dropSnapshots(app)));
  const hostAddress = (await lab.address('node1')).replace(/\d+$/, '1');
  mail = await startMailServer({ authOptional: true, hideSTARTTLS: true }, hostAddress);
  cleanup.defer(mail.close);
  await addReceivers({
    hook: { url: await startWebhook(hostAddress) },
    mail: {
      url: `smtp://${hostAddress}:${mail.port}`,
      from: 'covey@covey.test',
      to: ['ops@covey.test'],
      plaintext: true,
      kinds: ['node.lost'],
    },
  });
  watching = runOn('node1', ['sh', '-c', `echo $$ > ${PID}; exec covey cluster watch --json`], {
    onLine: (line) => {
      if (line.startsWith('{')) watchedEvents.push(JSON.parse(line) as Occurrence);
    },
  });
  // The last test has stopped the command, unless it has failed.
  cleanup.defer(async () => void (await stopWatching()));
  await eventually(
    async () => watchedEvents,
    ([first]) => first?.kind === 'watch.begun',
  );
});
afterAll(async () => {
  try {
    await lab.start('node3');
    await waitForPeer('node3');
  } finally {
    await cleanup.disposeAsync();
  }
});

const stopWatching = () => runOn('node1', ['sh', '-c', `kill -INT "$(cat ${PID})"; rm ${PID}`]);

const emailsWith = (text: string) => mail.received.filter((email) => email.text.includes(text));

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
  await eventually(
    async () => received,
    (all) => all.some(matches),
    timeoutMs,
  );
}

it('`covey debug test-notification` reaches both receivers from every node', async () => {
  // The peers apply the settings in the background.
  const sendersOfBoth = async () => {
    await covey('node1', 'debug', 'test-notification');
    return NODES.filter(
      (node) =>
        received.some(({ kind, from }) => kind === 'notification.test' && from === node) &&
        emailsWith(`test notification from ${node}`).length > 0,
    );
  };
  await expect.poll(sendersOfBoth, { timeout: EVENT_TIMEOUT_MS, interval: 500 }).toEqual(NODES);
});

describe('cluster events', () => {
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

  it('include an email about the lost machine', async () => {
    // A node collects events for 10 s, and sends at most one email per minute.
    await expect.poll(() => emailsWith('node.lost'), { timeout: 90_000 }).not.toEqual([]);
    expect(emailsWith('node.lost')[0]).toMatchObject({
      recipients: ['ops@covey.test'],
      text: expect.stringContaining('node3'),
    });
  });

  it('are each sent once, by one peer, in causal order', async () => {
    const relevant = received.filter(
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

  it('end with exit status 130 on Ctrl-C', async () => {
    await stopWatching();
    expect((await watching).exitCode).toBe(130);
  });
});
