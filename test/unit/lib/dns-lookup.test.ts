import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import dnsPacket, { type Answer } from 'dns-packet';
import { expect, it, onTestFinished } from 'vitest';
import { lookupAuthoritative, lookupCached } from '../../../src/lib/dns-lookup.ts';

const [NXDOMAIN, REFUSED] = [3, 5];
const a = (name: string, data: string): Answer => ({ type: 'A', name, data });

/** Serves records on a loopback address, and returns its port. Without records, it refuses queries. */
async function serve(address: string, port: number, records?: Answer[]): Promise<number> {
  const socket = createSocket('udp4', (message, client) => {
    const { id, questions = [] } = dnsPacket.decode(message);
    const named = (records ?? []).filter(({ name }) => name === questions[0]?.name);
    const answers = named.filter(({ type }) => type === questions[0]?.type || type === 'CNAME');
    const rcode = named.length > 0 ? 0 : NXDOMAIN;
    const reply = { type: 'response', id, flags: records ? rcode : REFUSED, questions, answers } as const;
    socket.send(dnsPacket.encode(reply), client.port, client.address);
  });
  onTestFinished(() => void socket.close());
  await once(socket.bind(port, address), 'listening');
  return socket.address().port;
}

/** Starts a resolver with outdated records, and the two name servers of example.test and cdn.test. */
async function setUp(first: Answer[] | undefined, second = first) {
  const delegations = ['example.test', 'cdn.test'].flatMap((name) =>
    ['ns1.test', 'ns2.test'].map((data): Answer => ({ type: 'NS', name, data })),
  );
  const cached = [a('ns1.test', '127.0.0.2'), a('ns2.test', '127.0.0.3'), a('example.test', '127.0.0.66')];
  const resolver = `127.0.0.1:${await serve('127.0.0.1', 0, [...delegations, ...cached])}`;
  const port = await serve('127.0.0.2', 0, first);
  await serve('127.0.0.3', port, second);
  return { resolver, port };
}

it.each(['example.test', 'www.example.test'])(
  'finds the new record of %s while the resolver has an old or a negative answer',
  async (host) => {
    const options = await setUp([a(host, '127.0.0.9'), { type: 'AAAA', name: host, data: '::1' }]);
    expect(await lookupCached(host, options)).not.toContain('127.0.0.9');
    expect(await lookupAuthoritative(host, options)).toEqual(['127.0.0.9', '::1']);
  },
);

it('follows an alias into another zone', async () => {
  const alias: Answer = { type: 'CNAME', name: 'www.example.test', data: 'edge.cdn.test' };
  const options = await setUp([alias, a('edge.cdn.test', '127.0.0.9')]);
  expect(await lookupAuthoritative('www.example.test', options)).toEqual(['127.0.0.9']);
});

it('finds no address while one name server lacks the record', async () => {
  const options = await setUp([a('www.example.test', '127.0.0.9')], []);
  expect(await lookupAuthoritative('www.example.test', options)).toEqual([]);
});

it("falls back to the resolver if the zone's servers refuse the query", async () => {
  expect(await lookupAuthoritative('example.test', await setUp(undefined))).toEqual(['127.0.0.66']);
});

it('prefers the configured name servers, and returns undefined if no server responds', async () => {
  const resolver = `127.0.0.1:${await serve('127.0.0.1', 0)}`;
  const nameServers = [`127.0.0.1:${await serve('127.0.0.1', 0, [a('example.test', '127.0.0.9')])}`];
  expect(await lookupAuthoritative('example.test', { resolver, nameServers })).toEqual(['127.0.0.9']);
  expect(await lookupAuthoritative('example.test', { resolver })).toBeUndefined();
});
