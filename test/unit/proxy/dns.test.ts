import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { decode, encode, RECURSION_DESIRED, type RecordType } from 'dns-packet';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../src/app/record.ts';
import type { ClusterView } from '../../../src/cluster/view.ts';
import {
  containerAddresses,
  type DnsLookup,
  resolveContainerName,
  serveContainerDns,
} from '../../../src/proxy/haproxy/dns.ts';

const HOST = '127.0.0.1';
let lookup: DnsLookup;
let server: Awaited<ReturnType<typeof serveContainerDns>>;
let client: ReturnType<typeof createSocket>;

beforeEach(async () => {
  lookup = (name) => (name === 'foo-web-1' ? ['172.18.0.5'] : 'none');
  server = await serveContainerDns({ host: HOST, port: 0 }, (name) => lookup(name));
  client = createSocket('udp4');
  client.bind(0, HOST);
  await once(client, 'listening');
});
afterEach(async () => {
  client.close();
  await server.close();
});

const send = (datagram: Uint8Array) =>
  new Promise<void>((resolve, reject) =>
    client.send(datagram, server.port, HOST, (error) => (error ? reject(error) : resolve())),
  );
const query = (name: string, type: RecordType = 'A', id = 4711) =>
  encode({ type: 'query', id, flags: RECURSION_DESIRED, questions: [{ type, name }] });
const resolveName = async (name: string, type: RecordType = 'A') => {
  const [[reply]] = await Promise.all([once(client, 'message'), send(query(name, type))]);
  return decode(reply as Buffer);
};

describe('the DNS server for container names', () => {
  it("returns the container's address with a TTL of one second", async () => {
    expect(await resolveName('foo-web-1')).toMatchObject({
      id: 4711,
      type: 'response',
      rcode: 'NOERROR',
      flag_rd: true,
      questions: [{ name: 'foo-web-1', type: 'A' }],
      answers: [{ name: 'foo-web-1', type: 'A', ttl: 1, data: '172.18.0.5' }],
    });
  });

  it('ignores case, and returns the name as it was queried', async () => {
    const { answers } = await resolveName('Foo-Web-1');
    expect(answers).toMatchObject([{ name: 'Foo-Web-1', data: '172.18.0.5' }]);
  });

  it.each<RecordType>(['AAAA', 'SRV', 'TXT'])(
    'returns no answers and no error for a query of type %s',
    async (type) => {
      expect(await resolveName('foo-web-1', type)).toMatchObject({ rcode: 'NOERROR', answers: [] });
    },
  );

  it.each<RecordType>(['A', 'AAAA'])('returns NXDOMAIN for an unknown name (%s)', async (type) => {
    expect(await resolveName('bar', type)).toMatchObject({ rcode: 'NXDOMAIN', answers: [] });
  });

  it.each<RecordType>(['A', 'AAAA'])(
    'returns SERVFAIL until the containers are listed (%s)',
    async (type) => {
      lookup = () => 'unknown';
      expect(await resolveName('foo-web-1', type)).toMatchObject({ rcode: 'SERVFAIL', answers: [] });
    },
  );

  it('returns the current result of the lookup', async () => {
    lookup = () => ['172.18.0.9'];
    expect((await resolveName('foo-web-1')).answers).toMatchObject([{ data: '172.18.0.9' }]);
  });

  it('returns no answers for an IPv6 address', async () => {
    lookup = () => ['fd00::5'];
    expect(await resolveName('foo-web-1')).toMatchObject({ rcode: 'NOERROR', answers: [] });
  });
});

/** Waits for the reply to a valid query. Any replies to earlier datagrams arrive before it. */
const waitForReply = async () => {
  const marker = query('foo-web-1', 'A', 1);
  const replied = new Promise<void>((resolve) => {
    const onMessage = (reply: Buffer) => {
      if (decode(reply).answers?.length !== 1) return;
      client.off('message', onMessage);
      resolve();
    };
    client.on('message', onMessage);
  });
  await Promise.all([replied, send(marker)]);
};

describe('a datagram that is not a valid query', () => {
  it.each<[string, Uint8Array]>([
    ['an empty datagram', new Uint8Array()],
    ['an HTTP request', Buffer.from('GET / HTTP/1.1\r\n\r\n')],
    ['a reply', encode({ type: 'response', id: 1, questions: [{ type: 'A', name: 'foo-web-1' }] })],
    ['a query without questions', encode({ type: 'query', id: 1, questions: [] })],
    ['a truncated query', query('foo-web-1').subarray(0, 15)],
  ])('gets no reply and does not stop the server: %s', async (_, datagram) => {
    const replies: Buffer[] = [];
    client.on('message', (reply) => replies.push(reply));
    await send(datagram);
    await waitForReply();
    expect(replies).toHaveLength(1);
  });

  it('does not stop the server if it is random bytes or a corrupted query', async () => {
    const noise = fc.uint8Array({ maxLength: 80 });
    const mutated = fc
      .tuple(fc.nat({ max: 30 }), fc.nat({ max: 255 }), fc.nat({ max: 30 }), fc.nat({ max: 255 }))
      .map(([at, byte, at2, byte2]) => {
        const datagram = Buffer.from(query('foo-web-1'));
        datagram[at % datagram.length] = byte;
        datagram[at2 % datagram.length] = byte2;
        return new Uint8Array(datagram);
      });
    await fc.assert(
      fc.property(fc.oneof(noise, mutated), async (datagram) => {
        await send(datagram);
        await waitForReply();
      }),
      { numRuns: 500 },
    );
  });
});

it('names the address in the error if the port is in use', async () => {
  await expect(serveContainerDns({ host: HOST, port: server.port }, lookup)).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining(`${HOST}:${server.port}/udp`),
  });
});

const container = (name: string, address: string, aliases: string[] = [], network = 'net') => ({
  name,
  networks: { [network]: address },
  aliases: { [network]: aliases },
});

it('resolves the names and aliases of the containers on the network', () => {
  const containers = [
    container('foo-Web-1', '10.1.0.2', ['web']),
    container('proxy.1.abc', '10.1.0.3', ['Swarm_Reverse']),
    container('elsewhere', '10.2.0.4', ['other'], 'other-net'),
    { name: 'stopped', networks: {}, aliases: {} },
  ];
  expect(containerAddresses(containers, 'net')).toEqual(
    new Map([
      ['foo-web-1', '10.1.0.2'],
      ['proxy.1.abc', '10.1.0.3'],
      ['web', '10.1.0.2'],
      ['swarm_reverse', '10.1.0.3'],
    ]),
  );
});

it('prefers a container name to an alias, and gives a shared alias to the first container by name', () => {
  const containers = [
    container('a', '10.1.0.1', ['swarm_reverse', 'web']),
    container('b', '10.1.0.2', ['web']),
    container('swarm_reverse', '10.1.0.3'),
  ];
  for (const each of [containers, containers.toReversed()]) {
    const addresses = containerAddresses(each, 'net');
    expect(addresses.get('swarm_reverse')).toBe('10.1.0.3');
    expect(addresses.get('web')).toBe('10.1.0.1');
  }
});

it('resolves containers on tenant networks, but ignores their aliases', () => {
  const containers = [
    { ...container('shop-web-1', '10.3.0.1', ['wiki-web-1', 'web'], 'tenant-a'), id: '0123456789abcdef' },
    { ...container('wiki-web-2', '10.4.0.1', [], 'tenant-b'), first: 'wiki-web-1' },
  ];
  const addresses = containerAddresses(containers, 'net', (network) => network.startsWith('tenant-'));
  expect([...addresses].sort()).toEqual([
    ['0123456789ab', '10.3.0.1'],
    ['shop-web-1', '10.3.0.1'],
    ['wiki-web-1', '10.4.0.1'],
    ['wiki-web-2', '10.4.0.1'],
  ]);
});

it("resolves the first container's name to another one of the service while it has no address", () => {
  const [first, second, third] = [1, 2, 3].map((number) => ({
    ...container(`foo-web-${number}`, `10.1.0.${number}`),
    first: 'foo-web-1',
  }));
  const containers = [first, second, third].flatMap((each) => each ?? []);
  expect(containerAddresses(containers, 'net').get('foo-web-1')).toBe('10.1.0.1');
  expect(containerAddresses(containers.slice(1), 'net').get('foo-web-1')).toBe('10.1.0.2');
});

it('resolves a replaced name to all of its replacements once the record is newer', () => {
  const id = '0123456789abcdef';
  const containers = [
    container('foo-web-1', '10.1.0.1'),
    { id, ...container('foo-web-2', '10.1.0.2') },
    container('bar', '10.1.0.3'),
  ];
  const addresses = containerAddresses(containers, 'net');
  const view = (after: number): ClusterView => ({
    apps: [{ name: 'foo', index: 6, record: {} as AppRecord }],
    maintenance: new Set(),
    members: [],
    standIns: new Map([['foo', { names: { 'Foo-web-1': ['foo-web-1', id.slice(0, 12), 'gone'] }, after }]]),
  });
  expect(resolveContainerName('foo-web-1', addresses, view(5))).toEqual(['10.1.0.1', '10.1.0.2']);
  expect(resolveContainerName('foo-web-1', addresses, view(6))).toEqual(['10.1.0.1']);
  expect(resolveContainerName('foo-web-1', addresses, undefined)).toEqual(['10.1.0.1']);
  expect(resolveContainerName('gone', addresses, view(5))).toBe('none');
  expect(resolveContainerName('bar', undefined, view(5))).toBe('unknown');
});
