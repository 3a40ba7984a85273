import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer as createHttpServer, type Server } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { arrivalIdOf, probeArrival } from '../../../src/proxy/arrival-probe.ts';
import { initCa, issueCertificate } from '../../../src/rpc/ca.ts';
import { freePort } from '../../support/free-port.ts';

async function listen(server: Server): Promise<number> {
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

const probe = (http: number, https = http, signal = new AbortController().signal) =>
  probeArrival({ host: 'shop.example.test', address: '127.0.0.1', ports: { http, https } }, signal);

it.each([
  ['https://shop.example.test/', { kind: 'covey', id: 'n1' }],
  ['https://other.example.test/', { kind: 'other' }],
])('follows a redirect only to HTTPS on the same host: %s', async (location, expected) => {
  const dir = await mkdtemp(join(tmpdir(), 'covey-arrival-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await initCa({ dir });
  await issueCertificate({ name: 'cdn', role: 'peer', dir, out: dir, san: [] });
  const tls = { cert: await readFile(join(dir, 'node.pem')), key: await readFile(join(dir, 'node.key')) };
  const plain = createHttpServer((_, response) => response.writeHead(301, { location }).end());
  const secure = createHttpsServer(tls, (_, response) =>
    response.writeHead(200, { 'covey-node': 'n1' }).end(),
  );
  expect(await probe(await listen(plain), await listen(secure))).toEqual(expected);
});

it('distinguishes a closed port from a server that does not respond', async () => {
  expect(await probe(await freePort())).toEqual({ kind: 'refused' });
  const timeout = new AbortController();
  const port = await listen(createHttpServer(() => timeout.abort()));
  expect(await probe(port, port, timeout.signal)).toEqual({ kind: 'silent' });
});

it('gives nodes with the same name in two clusters different IDs', () => {
  expect(arrivalIdOf('n1', 'one CA')).not.toBe(arrivalIdOf('n1', 'another CA'));
});
