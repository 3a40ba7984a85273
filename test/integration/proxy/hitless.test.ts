import { spawnSync } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { readdir, readlink, rm, symlink } from 'node:fs/promises';
import { Agent as HttpAgent, request as requestHttp } from 'node:http';
import { type ClientHttp2Session, connect } from 'node:http2';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { until } from '../../../lab/run.ts';
import { pauseProcess } from '../../support/pause-process.ts';
import { BODY, caddyfileVersion, HOST, startStableNode } from './stable-site.ts';
import type { Node } from './support.ts';

const LOADS = 20;
const signal = AbortSignal.timeout(600_000);
let node: Node;
beforeAll(async () => {
  node = await startStableNode(signal);
});
afterAll(() => node.dispose());

type SendRequest = () => Promise<string>;

/**
 * Sends one request, on the agent's connection or on a new one. Returns the status and the body.
 */
async function sendRequest(port: number, agent: Agent | HttpAgent | false, tls: boolean): Promise<string> {
  const common = { host: '127.0.0.1', port, path: '/', headers: { host: HOST }, signal };
  const outgoing = tls
    ? request({ ...common, agent: agent as Agent | false, servername: HOST, rejectUnauthorized: false })
    : requestHttp({ ...common, agent: agent as HttpAgent | false });
  outgoing.end();
  const [response] = await once(outgoing, 'response');
  let body = '';
  for await (const chunk of response) body += chunk;
  return `${response.statusCode} ${body}`;
}

/** Returns an HTTP/2 client that reuses one session, and opens a new one after a GOAWAY. */
function http2Client(port: number): { send: SendRequest; close(): void } {
  let session: ClientHttp2Session | undefined;
  const open = () => {
    const opened = connect(`https://${HOST}:${port}`, {
      host: '127.0.0.1',
      servername: HOST,
      rejectUnauthorized: false,
    });
    opened.on('error', () => undefined); // Each stream of the session reports the error.
    return opened;
  };
  return {
    close: () => session?.close(),
    send: async () => {
      if (session === undefined || session.closed || session.destroyed) session = open();
      const stream = session.request({ ':path': '/', ':authority': HOST });
      let status = 0;
      stream.on('response', (headers) => {
        status = Number(headers[':status']);
      });
      let body = '';
      stream.setEncoding('utf8');
      for await (const chunk of stream) body += chunk;
      return `${status} ${body}`;
    },
  };
}

it('loses no request to one app while Caddy reloads repeatedly for another', async () => {
  await node.caddy.load(caddyfileVersion(0), signal);
  const [http, https] = [await node.port(80), await node.port(443)];
  const httpsAgent = new Agent({ keepAlive: true, maxSockets: 1 });
  const httpAgent = new HttpAgent({ keepAlive: true, maxSockets: 1 });
  const sessions = http2Client(https);
  await expect
    .poll(() => sendRequest(https, false, true).catch(String), { timeout: 20_000 })
    .toContain('200');
  const clients: Record<string, SendRequest> = {
    'HTTPS, new connections': () => sendRequest(https, false, true),
    'HTTPS, a keep-alive connection': () => sendRequest(https, httpsAgent, true),
    'HTTP/2': sessions.send,
    'HTTP, new connections': () => sendRequest(http, false, false),
    'HTTP, a keep-alive connection': () => sendRequest(http, httpAgent, false),
  };
  let isRunning = true;
  const visits = Object.entries(clients).map(async ([name, visit]) => {
    const failures: string[] = [];
    let count = 0;
    for (; isRunning; count++) {
      const response = await visit().catch(String);
      if (response !== `200 ${BODY}`) failures.push(response);
    }
    return { name, count, failures };
  });
  for (let number = 1; number <= LOADS; number++) await node.caddy.load(caddyfileVersion(number), signal);
  await node.caddy.idle();
  isRunning = false;
  const results = await Promise.all(visits);
  for (const agent of [httpsAgent, httpAgent]) agent.destroy();
  sessions.close();
  for (const { name, count, failures } of results) {
    expect(failures, name).toEqual([]);
    expect(count, name).toBeGreaterThan(LOADS);
  }
});

it("points HAProxy at Caddy's current sockets, even if a previous peer left stale links", async () => {
  const [a, b] = [caddyfileVersion(101), caddyfileVersion(102)];
  await node.caddy.load(a, signal);
  await node.caddy.idle();
  // Make the links stale, as after a reboot that lost their update, or after a peer was killed
  // between the load and the update.
  const link = (name: string) => join(node.haproxyConfig, `../caddy-${name}.sock`);
  for (const name of ['http', 'https']) {
    const target = (await readlink(link(name))).replace(/\d+/, '1');
    await rm(link(name));
    await symlink(target, link(name));
  }
  // A request now waits, as it does while Caddy restarts.
  const waiting = node.visit(HOST);
  const waits = async () =>
    /^wait-http,BACKEND,\d+,\d+,1,/m.test(await node.runtime('show stat', signal)) || undefined;
  await until(waits, { timeout: 10_000, every: 20, describe: () => 'no request is waiting for Caddy' });
  await node.caddy.load(b, signal);
  expect((await waiting).body).toBe(BODY);
  expect((await node.visit(HOST)).body).toBe(BODY);
  await node.caddy.load(a, signal);
  // The sockets of previous configurations must not accumulate.
  const sockets = (await readdir(node.run)).filter((name) => name.startsWith('caddy-http.'));
  expect(sockets.length).toBeLessThanOrEqual(2);
});

it("serves requests if the peer's event loop is blocked until Caddy's previous servers have shut down", async () => {
  await node.caddy.load(caddyfileVersion(200), signal);
  const curl = [
    '--silent',
    '--max-time',
    '5',
    '--header',
    `Host: ${HOST}`,
    `127.0.0.1:${await node.port(80)}`,
  ];
  let body = 'no request was sent';
  const blockAfterLoad = ({ request: call }) => {
    if (call.path !== '/load') return;
    call.once('finish', () => {
      pauseProcess(2_000);
      body = `${spawnSync('curl', curl).stdout}`;
    });
  };
  subscribe('http.client.request.created', blockAfterLoad);
  onTestFinished(() => void unsubscribe('http.client.request.created', blockAfterLoad));
  await node.caddy.load(caddyfileVersion(201), signal);
  expect(body).toBe(BODY);
});
