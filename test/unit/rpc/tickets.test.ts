import { once } from 'node:events';
import { type AddressInfo, connect, createServer, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createTicketRouter } from '../../../src/rpc/tickets.ts';

const { signal } = new AbortController();

/**
 * Starts a port with a ticket router. Returns the connections that were routed to TLS, the
 * rejections, and a function that connects and sends data.
 */
async function startRouter() {
  const tls: Socket[] = [];
  const rejections: string[] = [];
  const router = createTicketRouter(
    (socket) => tls.push(socket),
    (why) => rejections.push(why),
  );
  const open = new Set<Socket>();
  const server = createServer((socket) => {
    open.add(socket);
    router.accept(socket);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    for (const socket of open) socket.destroy();
    server.close();
  });
  const send = (...data: (string | Buffer)[]) => {
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
    open.add(client);
    for (const chunk of data) client.write(chunk);
    return client;
  };
  return { ...router, tls, refused: rejections, say: send };
}

it('a ticket admits exactly one connection', async () => {
  const { issueTicket, say: send, refused: rejections } = await startRouter();
  const { ticket, socket } = issueTicket(signal);
  const client = send('CONNECT ', `${ticket}\n`);
  const accepted = await socket;
  accepted.end('OK\n');
  expect(await text(client)).toBe('OK\n');
  expect(await text(send(`CONNECT ${ticket}\n`))).toBe('');
  expect(rejections).toEqual(['unknown ticket']);
});

it.each([Buffer.from([0x16, 3, 1, 2, 0]), Buffer.from('GET / HTTP/1.1')])(
  'a connection without a ticket goes to TLS with all its data: %j',
  async (data) => {
    const { say: send, tls } = await startRouter();
    send(data);
    await expect.poll(() => tls[0]?.read()).toEqual(data);
  },
);

it('a connection that sends nothing is closed after 10 s', () => {
  const rejections: string[] = [];
  const { accept } = createTicketRouter(
    () => undefined,
    (why) => rejections.push(why),
  );
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const silent = new Socket();
  accept(silent);
  vi.advanceTimersByTime(10_000);
  expect([silent.destroyed, rejections]).toEqual([true, ['no handshake received within 10 s']]);
});

it('a ticket stays valid until its signal aborts', async () => {
  const { issueTicket, say: send, refused: rejections } = await startRouter();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const controller = new AbortController();
  const [late, never] = [issueTicket(signal), issueTicket(controller.signal)];
  vi.advanceTimersByTime(3_600_000);
  vi.useRealTimers();
  send(`CONNECT ${late.ticket}\n`);
  expect(await late.socket).toBeInstanceOf(Socket);
  controller.abort();
  await expect(never.socket).rejects.toMatchObject({ code: 'cancelled' });
  expect(await text(send(`CONNECT ${never.ticket}\n`))).toBe('');
  expect(rejections).toEqual(['unknown ticket']);
  await expect(issueTicket(AbortSignal.abort()).socket).rejects.toMatchObject({ code: 'cancelled' });
});
