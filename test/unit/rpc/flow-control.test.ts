import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { connect, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { expect, it, onTestFinished, vi } from 'vitest';
import { initCa, issueCertificate } from '../../../src/rpc/ca.ts';
import { growWindowWithThroughput, nextWindowBytes } from '../../../src/rpc/flow-control.ts';

const [KIB, MIB] = [1024, 1024 * 1024];

it.each([
  ['stays on an idle link', 64 * KIB, 0, 64 * KIB],
  ['stays on a link of 1 Mbit/s', 64 * KIB, 125_000, 64 * KIB],
  ['grows to half a second of data', 256 * KIB, MIB, 512 * KIB],
  ['grows at most fourfold', 64 * KIB, 100 * MIB, 256 * KIB],
  ['grows to at most 4 MiB', 2 * MIB, 100 * MIB, 4 * MIB],
  ['never shrinks', 2 * MIB, KIB, 2 * MIB],
])('the window %s', (_, window, bytesPerSecond, expected) => {
  expect(nextWindowBytes(window, bytesPerSecond, 1_000)).toBe(expected);
});

it('a client that sends quickly over TLS gets a larger window for its stream and its connection', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'covey-flow-control-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const [dir, out] = [join(directory, 'ca'), join(directory, 'node')];
  await initCa({ dir });
  const files = await issueCertificate({ name: 'node', role: 'peer', dir, out });
  const [ca, cert, key] = await Promise.all(
    [join(out, 'ca.pem'), files.cert, files.key].map((file) => readFile(file)),
  );
  const http2 = createServer()
    .on('session', (session) => growWindowWithThroughput(session, 20))
    .on('stream', (stream) => stream.on('error', () => undefined).resume());
  const server = createTlsServer({ cert, key, ALPNProtocols: ['h2'] }, (socket) =>
    http2.emit('connection', socket),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = connect(`https://127.0.0.1:${(server.address() as AddressInfo).port}`, {
    ca,
    servername: 'node',
  });
  onTestFinished(() => {
    client.destroy();
    server.close();
  });

  const request = client.request({ ':method': 'POST' });
  const chunk = Buffer.alloc(64 * KIB);
  while ((client.remoteSettings.initialWindowSize ?? 0) < MIB)
    await new Promise((resolve) => request.write(chunk, resolve));

  await vi.waitFor(() => expect(client.state.remoteWindowSize).toBeGreaterThan(256 * KIB));
});
