import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { initCa, issueCertificate } from '../../../src/rpc/ca.ts';
import { openPeerStream } from '../../../src/rpc/streams.ts';
import { loadTls, type TlsMaterial } from '../../../src/rpc/tls.ts';

let directory: string;
let tls: TlsMaterial;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-streams-'));
  const [dir, out] = [join(directory, 'ca'), join(directory, 'node2')];
  await initCa({ dir });
  const { cert, key } = await issueCertificate({ name: 'node2', role: 'peer', dir, out });
  tls = await loadTls({ ca: join(out, 'ca.pem'), cert, key });
});
afterAll(() => rm(directory, { recursive: true }));

/** Starts `server` on a free port, and returns it as the target node2. */
async function listening(server: Server): Promise<{ host: string; port: number; name: string }> {
  const open = new Set<Socket>();
  server.on('connection', (socket: Socket) => open.add(socket));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    for (const socket of open) socket.destroy();
    server.close();
  });
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port, name: 'node2' };
}

const protocol = 'covey-test/1';

it('opening a stream without certificates fails', async () => {
  const target = { host: '127.0.0.1', port: 1, name: 'node2' };
  await expect(openPeerStream(target, { tls: undefined, protocol })).rejects.toMatchObject({
    code: 'refused',
    message: 'Cannot open a data stream to node2 (127.0.0.1:1) without TLS certificates.',
  });
});

it('opening a stream fails as unavailable if the peer does not respond or does not listen', async () => {
  const silent = await listening(createServer());
  await expect(
    openPeerStream(silent, { tls, protocol, times: { connect: 5_000, greeting: 50 } }),
  ).rejects.toMatchObject({
    code: 'unavailable',
    message: `node2 (127.0.0.1:${silent.port}) did not respond within 0.05 s.`,
  });
  await expect(openPeerStream({ ...silent, port: 1 }, { tls, protocol })).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('Cannot connect to node2 (127.0.0.1:1): connect ECONNREFUSED'),
  });
});

it('opening a stream outlasts the connect timeout if TCP has connected and the peer is busy', async () => {
  const busy = createTlsServer({ ...tls, ALPNProtocols: [protocol], minVersion: 'TLSv1.3' });
  const target = await listening(
    createServer({ pauseOnConnect: true }, (socket) => {
      setTimeout(() => busy.emit('connection', socket), 400); // The delay simulates a busy peer.
    }),
  );
  const stream = await openPeerStream(target, { tls, protocol, times: { connect: 100, greeting: 10_000 } });
  expect(stream.alpnProtocol).toBe(protocol);
  stream.destroy();
});

it('opening a stream fails as not-found if the peer does not support the protocol', async () => {
  const other = await listening(
    createTlsServer({ cert: tls.cert, key: tls.key, ca: tls.ca, minVersion: 'TLSv1.3' }),
  );
  await expect(openPeerStream(other, { tls, protocol })).rejects.toMatchObject({
    code: 'not-found',
    message: `node2 (127.0.0.1:${other.port}) does not support the protocol covey-test/1.`,
    hint: 'Run `covey version` to check whether the peer runs another version of covey.',
  });
});
