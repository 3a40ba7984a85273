import { mkdir, mkdtemp, readdir, readlink, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  createCaddySockets,
  newSocketSlot,
  type SocketSlot,
  socketInSlot,
  socketSlotOf,
} from '../../../src/proxy/caddy/sockets.ts';

/**
 * Creates the directories for the sockets and the symlinks, and a function to listen on a socket.
 */
async function setUp() {
  const directory = await mkdtemp(join(tmpdir(), 'covey-sockets-'));
  const at = (name: string) => join(directory, name);
  await mkdir(at('links'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const listen = async (name: string) => {
    const server = createServer((socket) => socket.destroy());
    await new Promise<void>((resolve) => server.listen(at(name), resolve));
    const close = () => new Promise<void>((resolve) => server.close(() => resolve()));
    onTestFinished(async () => {
      if (server.listening) await close();
    });
    return close;
  };
  const links = { http: at('links/http.sock'), https: at('links/https.sock') };
  const sockets = createCaddySockets({
    http: at('http.sock'),
    https: at('https.sock'),
    links,
    seen: '/seen',
  });
  const linkTargets = () => Promise.all([readlink(links.http), readlink(links.https)]);
  return { directory, links, sockets, listen, linkTargets };
}

const soon = () => AbortSignal.timeout(300);
const to = (slot: SocketSlot) => [`/seen/http.${slot}.sock`, `/seen/https.${slot}.sock`];

it('moves unix sockets to a slot and leaves TCP addresses unchanged', () => {
  expect(socketInSlot('unix//run/covey/caddy-http.sock|0600', '1')).toBe(
    'unix//run/covey/caddy-http.1.sock|0600',
  );
  expect(socketSlotOf('unix//run/covey/caddy-http.1.sock|0600')).toBe('1');
  expect(socketSlotOf('unix//run/covey/caddy-http.sock|0600')).toBeUndefined();
  expect(socketInSlot('tcp/127.0.0.1:443', '1')).toBe('tcp/127.0.0.1:443');
});

it('points the symlinks at each slot in turn', async () => {
  const { sockets, linkTargets } = await setUp();
  for (const slot of ['2', '1', '1', newSocketSlot()]) {
    sockets.switchTo(slot);
    expect(await linkTargets()).toEqual(to(slot));
  }
});

it('clear removes only the HTTP and TLS sockets of other slots', async () => {
  const { sockets, listen, directory } = await setUp();
  const names = ['http.1.sock', 'https.1.sock', 'http.2.sock', 'admin.1.sock', 'http.sock'];
  for (const name of names) await listen(name);
  await sockets.clear(['2']);
  const left = ['admin.1.sock', 'http.2.sock', 'http.sock', 'links'];
  expect((await readdir(directory)).sort()).toEqual(left);
});

it('switches to a slot only once all its sockets accept connections', async () => {
  const { sockets, listen, linkTargets } = await setUp();
  const addresses = ['unix//run/http.2.sock|0600', 'tcp/127.0.0.1:443', 'unix//run/https.2.sock|0600'];
  sockets.switchTo('1');
  await listen('http.2.sock');
  await expect(sockets.switchWhenOpen('2', addresses, soon())).rejects.toMatchObject({ code: 'timeout' });
  expect(await linkTargets()).toEqual(to('1'));
  const switched = sockets.switchWhenOpen('2', addresses, AbortSignal.timeout(20_000));
  await listen('https.2.sock');
  await switched;
  expect(await linkTargets()).toEqual(to('2'));
});

it('names the symlink in the error if it cannot be created', async () => {
  const { directory, links, sockets } = await setUp();
  await rm(join(directory, 'links'), { recursive: true });
  expect(() => sockets.switchTo('1')).toThrow(
    expect.objectContaining({
      code: 'failed',
      message: expect.stringContaining(
        `Cannot update the link ${links.http}, which connects HAProxy to Caddy: `,
      ),
    }),
  );
});
