import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { signWebhookBody } from '../../../../../src/handlers/events/webhooks/formats.ts';
import { initCa, issueCertificate } from '../../../../../src/rpc/ca.ts';
import { startReceiver } from './receivers.ts';
import { APP, node, nodes, useSenders } from './senders.ts';

const { cleanup, startSender } = useSenders();

async function createReceiver(...args: Parameters<typeof startReceiver>) {
  const started = await startReceiver(...args);
  cleanup.add(started.close);
  return started;
}

const idsOf = (received: { message: Record<string, unknown> }[]) =>
  received.map(({ message }) => (message.details as { id: string }).id);
const eventually = (check: () => void) => vi.waitFor(check, { timeout: 10_000 });

describe('a webhook receiver', () => {
  test('gets a signed event with the same fields as in `covey watch`', async () => {
    const { url, received } = await createReceiver();
    const { operation } = await startSender([{ url, secret: 'geheim' }], { uiOrigin: 'https://covey.test' });
    operation('r1', 'failed', { durationMs: 1_200, error: new Error('no disk') });
    await eventually(() => expect(received).toHaveLength(1));
    const [{ headers, body, message } = { headers: {}, body: '', message: {} }] = received;
    expect(message).toEqual({
      id: expect.any(String),
      from: 'node1',
      kind: 'operation.failed',
      at: expect.any(Number),
      app: APP,
      node: 'node1',
      text: `Operation "deploy" of ${APP} failed: no disk`,
      link: `https://covey.test/#/activity/${APP}`,
      details: { operation: 'deploy', id: 'r1', by: 'alice', elapsedMs: '1200', error: 'no disk' },
    });
    expect(headers).toMatchObject({
      'content-type': 'application/json',
      'x-covey-kind': 'operation.failed',
      'x-covey-delivery': message.id,
      'x-covey-signature': signWebhookBody('geheim', body),
    });
    expect(signWebhookBody('key', 'The quick brown fox jumps over the lazy dog')).toBe(
      'sha256=f7bc83f430538424b13298e6aa6fb143ef4d59a14946175997479dbc2d1a3cd8',
    );
  });

  test('gets only the configured event kinds, and no events for the recovery of an operation', async () => {
    const [all, filtered] = [await createReceiver(), await createReceiver()];
    const { operation, made: sender } = await startSender([
      { url: all.url },
      { url: filtered.url, kinds: ['operation.failed'] },
    ]);
    sender.operation({ app: APP, kind: 'recover', requestId: 'r0', by: 'node1', phase: 'done' });
    operation('r1', 'started');
    operation('r2', 'failed');
    await eventually(() => expect(idsOf(all.received)).toEqual(['r1', 'r2']));
    await eventually(() => expect(idsOf(filtered.received)).toEqual(['r2']));
    expect(all.received[0]?.headers['x-covey-signature']).toBeUndefined();
  });

  test('in the Matrix format gets a text message with the same transaction ID on each retry', async () => {
    const { url, received } = await createReceiver((response, count) => {
      response.statusCode = count === 1 ? 503 : 200;
      response.end();
    });
    const { operation } = await startSender([{ url, format: 'matrix', secret: 'geheim' }]);
    operation('r1', 'failed', { error: new Error('no disk') });
    await eventually(() => expect(received).toHaveLength(2));
    const [first, retry] = received;
    expect(first).toMatchObject({
      method: 'PUT',
      path: expect.stringMatching(/^\/hook\/[0-9a-f-]{36}\?token=/),
      headers: { authorization: 'Bearer geheim' },
      message: { msgtype: 'm.text', body: `Operation "deploy" of ${APP} failed: no disk` },
    });
    expect(retry?.path).toBe(first?.path);
  });

  test('with TLS is trusted only if its CA is configured', async () => {
    const dir = await mkdtemp(join(tmpdir(), 'covey-hook-'));
    cleanup.add(() => rm(dir, { recursive: true }));
    await initCa({ dir });
    const { cert, key } = await issueCertificate({ name: 'hook', role: 'peer', dir, out: dir });
    const tls = { cert: await readFile(cert, 'utf8'), key: await readFile(key, 'utf8') };
    const { url, received, origin } = await createReceiver(undefined, tls);
    await writeFile(join(dir, 'secret'), 'geheim\n');
    const files = { ca: join(dir, 'ca.pem'), secretFile: join(dir, 'secret') };
    const [trusting, untrusting] = [await startSender([{ url, ...files }]), await startSender([{ url }])];
    trusting.operation('r1');
    untrusting.operation('r2');
    await eventually(() => expect(idsOf(received)).toEqual(['r1']));
    expect(received[0]?.headers['x-covey-signature']).toBe(
      signWebhookBody('geheim', received[0]?.body ?? ''),
    );
    await eventually(() =>
      expect(untrusting.lines).toMatchObject([
        { msg: expect.stringContaining(`Cannot reach the webhook ${origin}: `) },
      ]),
    );
  });
});

describe('delivery to a failing receiver', () => {
  test('is retried in order, and logs no secret', async () => {
    const { url, received, origin } = await createReceiver((response, count) => {
      response.statusCode = count <= 3 ? 503 : 200;
      response.end();
    });
    const { operation, lines } = await startSender([{ url, secret: 'geheim' }]);
    for (const id of ['r1', 'r2', 'r3']) operation(id);
    await eventually(() => expect(idsOf(received)).toEqual(['r1', 'r1', 'r1', 'r1', 'r2', 'r3']));
    expect(new Set(received.slice(0, 4).map(({ message }) => message.id)).size).toBe(1);
    await eventually(() => expect(lines).toHaveLength(2));
    expect(lines).toMatchObject([
      { level: 'warn', webhook: origin, msg: `The webhook ${origin} responded with HTTP 503.` },
      { level: 'info', lost: 0, msg: `The webhook ${origin} accepts messages again (0 dropped)` },
    ]);
    expect(JSON.stringify(lines)).not.toMatch(/geheim|5e884898/);
  });

  test.each([
    [401, 'rejected the message with HTTP 401.'],
    [302, 'responded with a redirect (HTTP 302), which covey does not follow.'],
  ])('is not retried after HTTP %d, and continues with the next message', async (status, message) => {
    const elsewhere = await createReceiver();
    const { url, received, origin } = await createReceiver((response, count) => {
      if (count === 1) response.writeHead(status, { location: elsewhere.url });
      response.end();
    });
    const { operation, lines } = await startSender([{ url }]);
    for (const id of ['r1', 'r2']) operation(id);
    await eventually(() => expect(idsOf(received)).toEqual(['r1', 'r2']));
    await eventually(() => expect(lines).toHaveLength(2));
    expect(lines).toMatchObject([{ msg: `The webhook ${origin} ${message}` }, { lost: 1 }]);
    expect(elsewhere.received).toEqual([]);
    expect(JSON.stringify(lines)).not.toContain('5e884898');
  });

  test('is abandoned after the last attempt, does not delay other receivers, and is logged once', async () => {
    const unresponsive = await createReceiver(() => undefined);
    const quick = await createReceiver();
    const { operation, lines } = await startSender([{ url: unresponsive.url }, { url: quick.url }], {
      limits: { timeout: 500, tries: 3 },
    });
    for (const id of ['r1', 'r2']) operation(id);
    await eventually(() => expect(idsOf(quick.received)).toEqual(['r1', 'r2']));
    await eventually(() =>
      expect(idsOf(unresponsive.received)).toEqual(['r1', 'r1', 'r1', 'r2', 'r2', 'r2']),
    );
    expect(lines).toMatchObject([{ msg: `The webhook ${unresponsive.origin} did not respond in time.` }]);
  });

  test('drops the oldest messages if the queue is full', async () => {
    const held: (() => void)[] = [];
    const { url, received } = await createReceiver((response) => held.push(() => response.end()));
    const { operation } = await startSender([{ url }], { limits: { maxQueued: 10 } });
    operation('first');
    await eventually(() => expect(held).toHaveLength(1));
    for (let number = 1; number <= 100; number++) operation(`r${number}`);
    const releaseTimer = setInterval(() => held.shift()?.(), 1);
    cleanup.add(() => clearInterval(releaseTimer));
    await eventually(() => expect(received).toHaveLength(11));
    expect(idsOf(received)).toEqual(['first', ...Array.from({ length: 10 }, (_, at) => `r${at + 91}`)]);
  });
});

test('an event that all nodes observe is sent by only one of them', async () => {
  const { url, received } = await createReceiver();
  const all = await Promise.all(['node1', 'node2'].map((name) => startSender([{ url }], { name })));
  for (const { memory } of all) memory.becomes({ nodes, maintenance: [APP] });
  for (const { memory } of all) memory.becomes({ nodes: [...nodes, node('node3')], maintenance: [APP] });
  await eventually(() => expect(received.map(({ message }) => message.kind)).toContain('node.joined'));
  for (const { operation } of all) operation('last');
  await eventually(() => expect(received).toHaveLength(4));
  expect(received.map(({ message }) => `${message.kind} ${message.from}`).toSorted()).toEqual([
    'maintenance.on node1',
    'node.joined node1',
    'operation.done node1',
    'operation.done node2',
  ]);
});

test('a test message bypasses the filter, and reports disabled webhooks and missing settings', async () => {
  const { url, received, origin } = await createReceiver();
  const { signal } = new AbortController();
  const { made } = await startSender([
    { url, secretFile: '/nowhere' },
    { url, kinds: ['nodes'] },
    { url, kinds: ['node'] },
  ]);
  expect(await made.sendTest(signal)).toMatchObject([
    { error: expect.stringContaining('Cannot read a file of the `webhooks` settings: ENOENT') },
    { error: '"nodes" is not a kind of cluster event.' },
    { receiver: origin },
  ]);
  expect(received).toMatchObject([{ message: { kind: 'notification.test' } }]);
  expect(await (await startSender([])).made.sendTest(signal)).toMatchObject([
    { error: 'node1 has no webhooks or email settings.' },
  ]);
});

test('a returning node does not repeat the record changes that another node has sent', async () => {
  const { url, received } = await createReceiver();
  let isLive = false;
  const returning = await startSender([{ url }], { hasLiveRecords: () => isLive });
  const other = await startSender([{ url }], { name: 'node2' });
  const sent = () => received.map(({ message }) => `${message.from} ${message.kind}`);
  other.memory.becomes({ nodes, maintenance: [APP] });
  await eventually(() => expect(sent()).toEqual(['node2 maintenance.on']));
  // The first response of Consul also has a change whose receipt has expired.
  isLive = true;
  returning.memory.becomes({ nodes, maintenance: [APP, 'earlier'] });
  await new Promise(setImmediate);
  returning.memory.becomes({ nodes, maintenance: ['earlier'] });
  await eventually(() => expect(sent()).toEqual(['node2 maintenance.on', 'node1 maintenance.off']));
});
