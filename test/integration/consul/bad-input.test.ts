import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { encode, type Packet, streamEncode } from 'dns-packet';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { badInputs, dialLoopback, http2Request, httpRequest, sendAll } from '../../support/bad-input.ts';
import { startConsul, type TestConsul } from '../../support/consul.ts';
import { freePort } from '../../support/free-port.ts';

const NODE_NAME = 'node1.node.consul';
const QUERY: Packet = { type: 'query', id: 1, questions: [{ type: 'A', name: NODE_NAME }] };

/** On the server and gossip ports, the first byte selects the protocol, and MessagePack follows. */
const MESSAGES = [0, 1, 4, 6].map((kind) => Buffer.of(kind, 0x81, 0xa1, 0x61, 0xdc, 0, 1, 0xc0));

let consul: TestConsul;
let directory: string;
let ports: Record<'http' | 'server' | 'serf_lan' | 'serf_wan' | 'dns' | 'grpc', number>;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-bad-input-'));
  const optional = { serf_wan: await freePort(), dns: await freePort(), grpc: await freePort() };
  await writeFile(join(directory, 'ports.json'), JSON.stringify({ ports: optional }));
  consul = await startConsul({ directory });
  const portOf = (address: string) => Number(address.split(':')[1]);
  ports = { ...optional, http: consul.port, server: portOf(consul.server), serf_lan: portOf(consul.lan) };
});
afterAll(async () => {
  await consul?.stop();
  await rm(directory, { recursive: true });
});

async function expectStillServing(): Promise<void> {
  const written = await fetch(`http://127.0.0.1:${ports.http}/v1/kv/after`, { method: 'PUT', body: 'x' });
  expect(await written.json()).toBe(true);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${ports.dns}`]);
  await expect.poll(() => resolver.resolve4(NODE_NAME), { timeout: 30_000 }).toEqual(['127.0.0.1']);
}

it.each([
  ['http', [httpRequest('GET /v1/kv/a?recurse', ['Host: localhost'])]],
  ['server', MESSAGES],
  ['serf_lan', MESSAGES],
  ['serf_wan', MESSAGES],
  ['dns', [streamEncode(QUERY)]],
  ['grpc', [http2Request({ ':path': '/a.B/C', 'content-type': 'application/grpc' }, Buffer.alloc(5))]],
] as const)('Consul keeps serving after bad input on its TCP port %s', async (name, valid) => {
  const inputs = await badInputs(valid, 60);
  expect(await sendAll(dialLoopback(ports[name]), inputs)).toBe(inputs.length);
  await expectStillServing();
});

it.each([
  ['serf_lan', MESSAGES],
  ['serf_wan', MESSAGES],
  ['dns', [encode(QUERY)]],
] as const)('Consul keeps serving after bad input on its UDP port %s', async (name, valid) => {
  const socket = createSocket('udp4');
  onTestFinished(() => void socket.close());
  const send = promisify<Buffer, number, string, unknown>(socket.send.bind(socket));
  for (const input of await badInputs(valid, 200, 30_000)) await send(input, ports[name], '127.0.0.1');
  await expectStillServing();
});
