import { once } from 'node:events';
import { type AddressInfo, connect, createServer, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openDoor } from '../../../src/rpc/invitations.ts';

const { signal } = new AbortController();

/** A port behind a door, what comes to it as TLS, and a client that says something to it. */
async function port() {
  const tls: Socket[] = [];
  const refused: string[] = [];
  const door = openDoor(
    (socket) => tls.push(socket),
    (why) => refused.push(why),
  );
  const open = new Set<Socket>();
  const server = createServer((socket) => {
    open.add(socket);
    door.greet(socket);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    for (const socket of open) socket.destroy();
    server.close();
  });
  const say = (...words: (string | Buffer)[]) => {
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
    open.add(client);
    for (const word of words) client.write(word);
    return client;
  };
  return { ...door, tls, refused, say };
}

it('lets who knows the ticket in, once', async () => {
  const { invite, say, refused } = await port();
  const { ticket, socket } = invite(signal);
  const client = say('CONNECT ', `${ticket}\n`);
  const taken = await socket;
  taken.end('OK\n');
  expect(await text(client)).toBe('OK\n');
  expect(await text(say(`CONNECT ${ticket}\n`))).toBe('');
  expect(refused).toEqual(['unknown ticket']);
});

it.each([Buffer.from([0x16, 3, 1, 2, 0]), Buffer.from('GET / HTTP/1.1')])(
  'leaves TLS all that came: %j',
  async (words) => {
    const { say, tls } = await port();
    say(words);
    await expect.poll(() => tls[0]?.read()).toEqual(words);
  },
);

it('cuts who says nothing', () => {
  const refused: string[] = [];
  const { greet } = openDoor(
    () => undefined,
    (why) => refused.push(why),
  );
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const silent = new Socket();
  greet(silent);
  vi.advanceTimersByTime(10_000);
  expect([silent.destroyed, refused]).toEqual([true, ['no handshake received within 10 s']]);
});

it('lets a guest come as late as he likes, until he is given up', async () => {
  const { invite, say, refused } = await port();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const giving = new AbortController();
  const [late, never] = [invite(signal), invite(giving.signal)];
  vi.advanceTimersByTime(3_600_000);
  vi.useRealTimers();
  say(`CONNECT ${late.ticket}\n`);
  expect(await late.socket).toBeInstanceOf(Socket);
  giving.abort();
  await expect(never.socket).rejects.toMatchObject({ code: 'cancelled' });
  expect(await text(say(`CONNECT ${never.ticket}\n`))).toBe('');
  expect(refused).toEqual(['unknown ticket']);
  await expect(invite(AbortSignal.abort()).socket).rejects.toMatchObject({ code: 'cancelled' });
});
