import { once } from 'node:events';
import { Agent as HttpAgent, request as requestHttp } from 'node:http';
import { type ClientHttp2Session, connect } from 'node:http2';
import { Agent, request } from 'node:https';
import { afterEach, describe, expect, it } from 'vitest';
import { visitAt } from './direct-client.ts';
import { HOST, type HoldNodes, type Name, names, startHoldNodes } from './hold-nodes.ts';

let held: HoldNodes;
afterEach(() => held.dispose());

interface HttpResult {
  status: number | undefined;
  body: string;
}

type SendRequest = (path: string) => Promise<HttpResult>;

function overHttp(
  address: string,
  tls: boolean,
  agent: Agent | HttpAgent | false,
  body?: string,
): SendRequest {
  return async (path) => {
    const method = body === undefined ? 'GET' : 'POST';
    const common = {
      host: address,
      path,
      method,
      headers: { host: HOST },
      signal: AbortSignal.timeout(60_000),
    };
    const outgoing = tls
      ? request({ ...common, agent: agent as Agent | false, servername: HOST, rejectUnauthorized: false })
      : requestHttp({ ...common, agent: agent as HttpAgent | false });
    outgoing.end(body);
    const [response] = await once(outgoing, 'response');
    let text = '';
    for await (const chunk of response) text += chunk;
    return { status: response.statusCode, body: text };
  };
}

/** Returns an HTTP/2 client that reuses one session, and opens a new one after a GOAWAY. */
function overHttp2(address: string): { send: SendRequest; close(): void } {
  let session: ClientHttp2Session | undefined;
  const open = () => {
    const options = { host: address, servername: HOST, rejectUnauthorized: false };
    const opened = connect(`https://${HOST}`, options as never);
    opened.on('error', () => undefined); // Each stream of the session reports the error.
    opened.on('goaway', () => {
      if (session === opened) session = undefined;
    });
    return opened;
  };
  const send: SendRequest = async (path) => {
    if (session === undefined || session.closed || session.destroyed) session = open();
    const stream = session.request({ ':path': path, ':authority': HOST });
    const [headers] = await once(stream, 'response');
    let text = '';
    for await (const chunk of stream) text += chunk;
    return { status: headers[':status'], body: text };
  };
  return { send, close: () => session?.close() };
}

/**
 * Creates five clients for each node: HTTP and HTTPS with new and keep-alive connections, and
 * HTTP/2. The HTTPS keep-alive client sends a POST.
 */
async function createClients(): Promise<{ clients: SendRequest[]; close(): void }> {
  const closing: (() => void)[] = [];
  const clients = names.flatMap((name) => {
    const { address } = held.nodes[name];
    const httpAgent = new HttpAgent({ keepAlive: true });
    const httpsAgent = new Agent({ keepAlive: true });
    const http2 = overHttp2(address);
    closing.push(
      () => httpAgent.destroy(),
      () => httpsAgent.destroy(),
      () => http2.close(),
    );
    return [
      overHttp(address, false, false),
      overHttp(address, false, httpAgent),
      overHttp(address, true, false),
      overHttp(address, true, httpsAgent, 'some body'),
      http2.send,
    ];
  });
  return {
    clients,
    close: () => {
      for (const each of closing) each();
    },
  };
}

const untilServed = async (name: Name, tls: boolean) =>
  expect
    .poll(() => overHttp(held.nodes[name].address, tls, false)('/').then(({ status }) => status, String), {
      timeout: 15_000,
    })
    .toBe(200);

/** Starts the nodes, and waits until each serves the app over HTTP and HTTPS. */
async function startNodes(): Promise<void> {
  held = await startHoldNodes();
  await held.apply(...names);
  for (const name of names) for (const tls of [false, true]) await untilServed(name, tls);
}

/** Deletes the hold, and expects every client to still get a response. */
async function endHold(clients: readonly SendRequest[]): Promise<void> {
  await held.end();
  for (const send of clients) expect(await send('/end')).toMatchObject({ status: 200 });
}

/** Expects that none of the requests gets a response within a second. */
const expectAllHeld = async (pending: Promise<HttpResult>[]) => {
  const first = await Promise.race([
    ...pending,
    new Promise((resolve) => setTimeout(resolve, 1_000, 'none')),
  ]);
  expect(first).toBe('none');
};

describe('requests to an app during its cutover', () => {
  it('are held on its node across reloads of both proxies, and are served by the new release', async () => {
    await startNodes();
    const { clients, close } = await createClients();
    for (const send of clients) expect(await send('/before')).toMatchObject({ status: 200 });
    const redeploy = { node: 'n1', from: 'n1' } as const;
    await held.hold(redeploy, 'held');
    await held.apps.n1.stop();
    const waiting = clients.map((send, at) => send(`/${at}`));
    await expectAllHeld(waiting);
    await held.another();
    await held.another();
    await expectAllHeld(waiting);
    await held.apps.n1.start('second');
    const startedAt = Date.now();
    await held.hold(redeploy, 'open', names, 'n1');
    const responses = await Promise.all(waiting);
    console.log(`served ${Date.now() - startedAt} ms after the app started`);
    for (const [at, { status, body }] of responses.entries()) {
      expect(status).toBe(200);
      const isTls = at % 5 >= 2;
      expect(JSON.parse(body)).toMatchObject({
        by: 'second',
        url: `/${at}`,
        proto: isTls ? 'https' : 'http',
      });
      if (at % 5 === 3) expect(JSON.parse(body)).toMatchObject({ method: 'POST', body: 'some body' });
    }
    const addresses = new Set(responses.map(({ body }) => JSON.parse(body).client));
    expect(addresses.size, [...addresses].join()).toBe(1);
    for (const send of clients) expect(await send('/after')).toMatchObject({ status: 200 });
    await endHold(clients);
    close();
  }, 180_000);

  it('are held on the new master during a move, whichever node sees the hold first', async () => {
    await startNodes();
    const { clients, close } = await createClients();
    const move = { node: 'n2', from: 'n1' } as const;
    await held.hold(move, 'preparing', ['n2']);
    for (const send of clients.slice(0, 5))
      expect(JSON.parse((await send('/')).body)).toMatchObject({ by: 'first' });
    await held.apps.n2.stop();
    await held.hold(move, 'held', ['n1']);
    // n3 has not seen the hold, so it sends requests to n1, which forwards them.
    const waiting = clients.map((send, at) => send(`/${at}`));
    await expectAllHeld(waiting);
    await held.hold(move, 'held', ['n3', 'n2', 'n1']);
    await held.apps.n1.stop();
    const more = clients.map((send, at) => send(`/${at}`));
    await expectAllHeld([...waiting, ...more]);
    await held.apps.n2.start('moved');
    await held.hold(move, 'open', ['n1', 'n3', 'n2'], 'n2');
    for (const { status, body } of await Promise.all([...waiting, ...more])) {
      expect(status).toBe(200);
      expect(JSON.parse(body)).toMatchObject({ by: 'moved' });
    }
    for (const send of clients)
      expect(JSON.parse((await send('/after')).body)).toMatchObject({ by: 'moved' });
    await endHold(clients);
    close();
  }, 180_000);

  it('are served if the app moves back immediately, also on connections that were forwarded before', async () => {
    await startNodes();
    const move = { node: 'n2', from: 'n1' } as const;
    for (const state of ['preparing', 'held'] as const) await held.hold(move, state, ['n1', 'n2']);
    await held.apps.n1.stop();
    await held.hold(move, 'open', ['n1', 'n2'], 'n2');
    // n3 has not seen the move, so it sends requests to n1, which forwards them.
    const visitForwarded = (hops: string) =>
      visitAt(held.nodes.n3.address, 'http', HOST, { headers: { 'covey-passed-on': hops } });
    expect(await visitForwarded('111')).toMatchObject({ status: 200 });
    // A fourth hop means that two nodes each consider the other the master.
    expect(await visitForwarded('1111')).toMatchObject({ status: 503 });
    await held.hold(move, 'open', ['n3'], 'n2');
    const { clients, close } = await createClients();
    for (const send of clients) expect(await send('/there')).toMatchObject({ status: 200 });
    const moveBack = { node: 'n1', from: 'n2' } as const;
    await held.hold(moveBack, 'preparing', ['n1']);
    // n1 sees the hold before n2, and the later states after n2. No request may be lost in between.
    const early = clients.map((send, at) => send(`/${at}`));
    await held.hold(moveBack, 'held', ['n2', 'n3', 'n1']);
    await held.apps.n2.stop();
    await held.apps.n1.start('back');
    await held.hold(moveBack, 'open', ['n2', 'n3', 'n1'], 'n1');
    const responses = await Promise.all([...early, ...clients.map((send) => send('/after'))]);
    expect(responses.map(({ status }) => status)).toEqual(responses.map(() => 200));
    close();
  }, 180_000);

  it('are served by the old master if the move is undone', async () => {
    await startNodes();
    const { clients, close } = await createClients();
    const move = { node: 'n2', from: 'n1' } as const;
    await held.hold(move, 'preparing', ['n2']);
    await held.apps.n2.stop();
    await held.hold(move, 'held', names);
    await held.apps.n1.stop();
    const waiting = clients.map((send, at) => send(`/${at}`));
    await expectAllHeld(waiting);
    await held.apps.n1.start('back');
    await held.hold(move, 'returning', ['n1']);
    // n3 sees the undo last, so it sends requests to n2, which forwards them.
    await held.hold(move, 'returned', ['n1', 'n2']);
    for (const { status, body } of await Promise.all(waiting)) {
      expect(status).toBe(200);
      expect(JSON.parse(body)).toMatchObject({ by: 'back' });
    }
    for (const send of clients) expect(JSON.parse((await send('/late')).body)).toMatchObject({ by: 'back' });
    await held.apply('n3');
    await endHold(clients);
    close();
  }, 180_000);

  it('get the maintenance page when the hold times out or the queue is full', async () => {
    held = await startHoldNodes({ seconds: 6, queue: 2 });
    await held.apply(...names);
    await untilServed('n1', true);
    await held.hold({ node: 'n1', from: 'n1' }, 'held');
    await held.apps.n1.stop();
    const startedAt = Date.now();
    const send = overHttp(held.nodes.n1.address, true, false);
    const responses = await Promise.all(
      Array.from({ length: 12 }, async () => ({ ...(await send('/')), took: Date.now() - startedAt })),
    );
    for (const { status, body } of responses) {
      expect(status).toBe(503);
      expect(body).toContain('maintenance');
    }
    const took = responses.map((response) => response.took).toSorted((a, b) => a - b);
    console.log(`responded after ${took.join(', ')} ms`);
    // Only the two queued requests wait for the timeout. A rejected request is not held a second
    // time.
    expect(took.filter((each) => each > 5_500)).toHaveLength(2);
    expect(took[0]).toBeLessThan(5_000);
    expect(took.at(-1)).toBeLessThan(11_000);
  }, 120_000);
});
