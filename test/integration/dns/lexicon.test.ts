import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { ensureDocker } from '../../../lab/host/engine.ts';
import { ensureImages } from '../../../lab/host/images.ts';
import { images, root } from '../../../lab/settings.ts';
import { createLexiconProvider } from '../../../src/handlers/ingress/dns/providers/lexicon.ts';
import { nextChanges, planZone, readZoneRecords } from '../../../src/handlers/ingress/dns/zone-plan.ts';
import { createHostedApi, type HostedApi } from './hosted-api.ts';

// Runs the Lexicon of the peer's image against imitations of APIs on loopback.

const { signal } = new AbortController();
const powerDnsSets = new Map<string, object>();
const route53Sets = new Map<string, string>();
const deleted: string[] = [];
const posted: string[] = [];
let url: string;
/** Handles all requests while it is set. */
let hosted: HostedApi | undefined;

function powerDns(body: string): string {
  for (const set of JSON.parse(body || '{}').rrsets ?? []) powerDnsSets.set(set.name + set.type, set);
  return JSON.stringify({ kind: 'Native', rrsets: [...powerDnsSets.values()] });
}

function route53(body: string): string {
  // Route 53 stores a wildcard in octal.
  const [set, id = ''] =
    /<ResourceRecordSet>(.*?<\/Type>).*<\/ResourceRecordSet>/.exec(body.replace('*', '\\052')) ?? [];
  if (body.includes('DELETE')) route53Sets.delete(id);
  else if (set) route53Sets.set(id, set);
  return `<Response><ResourceRecordSets>${[...route53Sets.values()].join('')}</ResourceRecordSets></Response>`;
}

/** Responds in the formats of both Linode and DigitalOcean. */
function recordsById(path: string): string {
  const names = [path.startsWith('/v4/') ? '' : '@', 'mail'];
  const records = names.map((name, index) => ({
    id: index + 1,
    type: 'A',
    name,
    target: '127.0.0.1',
    data: '127.0.0.1',
    ttl: 30,
    ttl_sec: 30,
  }));
  return JSON.stringify({
    pages: 1,
    data: records,
    domain_records: records,
    domain: { domain: 'covey.test' },
    domains: [{ domain: 'covey.test' }],
  });
}

/** Sends the requests of providers with a fixed URL to the imitation, and runs the driver. */
const REDIRECT = `import os, re, runpy, sys, requests
send = requests.Session.request
requests.Session.request = lambda self, method, url, **options: send(
    self, method, re.sub("^https://[^/]+", os.environ["AWS_ENDPOINT_URL"], url), **options)
runpy.run_path(sys.argv[-1])`;

const server = createServer(async (request, response) => {
  const body = await text(request);
  if (hosted) return hosted.handle(request, body, response);
  if (request.method === 'DELETE') deleted.push(`${request.url}`);
  if (request.method === 'POST' && request.url?.startsWith('/v4/')) posted.push(body);
  if (request.url?.startsWith('/v')) response.end(recordsById(request.url));
  else if (!request.url?.startsWith('/api/')) response.end(route53(body));
  else if (request.headers['x-api-key'] === 'correct') response.end(powerDns(body));
  else response.writeHead(401).end();
});

beforeAll(async () => {
  await ensureDocker(() => undefined);
  await ensureImages(() => undefined, undefined, images.peerDeps);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}, 600_000);
afterEach(() => {
  hosted = undefined;
});
afterAll(() => void server.close());

function open(provider: string, credentials: Record<string, string>) {
  // The proxy keeps a request for a real API on loopback.
  const variables = [
    `AWS_ENDPOINT_URL=${url}`,
    'AWS_DEFAULT_REGION',
    'AWS_EC2_METADATA_DISABLED',
    `https_proxy=${url}`,
  ];
  const options = [
    '--rm',
    '-i',
    '--network=host',
    `--volume=${root}src:${root}src:ro`,
    ...variables.map((each) => `--env=${each}`),
  ];
  return createLexiconProvider('covey.test', provider, credentials, [
    'docker',
    'run',
    ...options,
    images.peerDeps,
    'python3',
    '-c',
    REDIRECT,
  ]);
}

test.each([
  ['powerdns', () => ({ AUTH_TOKEN: 'correct', PDNS_SERVER: url })],
  ['route53', () => ({ AUTH_ACCESS_KEY: 'test-key', AUTH_ACCESS_SECRET: 'test-secret', ZONE_ID: 'Z1' })],
])(
  '%s adds and removes single values idempotently',
  async (name, credentials) => {
    const provider = open(name, credentials());
    const ids = [
      { name: '*.covey.test', type: 'A' },
      { name: 'covey.test', type: 'TXT' },
    ] as const;
    const steps = [
      ['add', 1],
      ['add', 2],
      ['add', 2],
      ['add', 3],
      ['remove', 1],
      ['remove', 1],
    ] as const;
    await provider.change(
      ids.flatMap((id) =>
        steps.map(([action, number]) => ({ ...id, action, value: `127.0.0.${number}`, ttl: 30 })),
      ),
      signal,
    );
    const sets = await provider.read(ids, signal);
    expect(sets.map(({ values, ttl }) => [values.toSorted(), ttl])).toEqual(
      ids.map(() => [['127.0.0.2', '127.0.0.3'], 30]),
    );
  },
  60_000,
);

test('linode gets the longest TTL that it accepts within the configured one', async () => {
  const change = { action: 'add', name: 'www.covey.test', type: 'A', value: '127.0.0.2', ttl: 200 } as const;
  await open('linode', { AUTH_TOKEN: 'correct' }).change([change], signal);
  expect(posted.splice(0).map((body) => JSON.parse(body))).toEqual([
    { name: 'www', type: 'A', target: '127.0.0.2', ttl_sec: 120 },
  ]);
}, 60_000);

test.each(['linode', 'linode4', 'digitalocean'])(
  '%s removes an address only from the apex',
  async (name) => {
    const change = { action: 'remove', name: 'covey.test', type: 'A', value: '127.0.0.1', ttl: 30 } as const;
    await open(name, { AUTH_TOKEN: 'correct' }).change([change], signal);
    expect(deleted.splice(0)).toEqual([expect.stringMatching(/records\/1$/)]);
  },
  60_000,
);

test('rejects the apex for a provider whose name for it is unknown', async () => {
  const provider = open('vultr', { AUTH_TOKEN: 'correct' });
  await expect(provider.read([{ name: 'covey.test', type: 'A' }], signal)).rejects.toThrow(
    'cannot manage covey.test itself',
  );
}, 60_000);

test('reports an unknown provider, an unknown credential and a rejected token', async () => {
  await expect(open('nothing', {}).read([], signal)).rejects.toThrow(
    /azure.*cloudflare.*digitalocean.*gandi.*googleclouddns.*linode4.*ovh/,
  );
  await expect(open('powerdns', { TOKEN: 'x' }).read([], signal)).rejects.toThrow('AUTH_TOKEN, PDNS_SERVER');
  await expect(open('powerdns', { AUTH_TOKEN: 'wrong', PDNS_SERVER: url }).read([], signal)).rejects.toThrow(
    '401',
  );
}, 60_000);

const TOKEN = 'secret/token-0123456789';
const openHosted = (name: string) =>
  open(
    name,
    name === 'route53'
      ? { AUTH_ACCESS_KEY: 'test-key', AUTH_ACCESS_SECRET: TOKEN, ZONE_ID: 'Z1' }
      : { AUTH_TOKEN: TOKEN },
  );
const addressRecord = (name: string, value = '127.0.0.1') => ({ name, type: 'A', value, ttl: 300 });
const addition = { action: 'add', name: 'www.covey.test', type: 'A', value: '127.0.0.2', ttl: 60 } as const;
const zoneWith = (names: string[]) => ({ zone: 'covey.test', owner: 'own', names, ttl: 60 });

test.each([
  ['digitalocean', 2],
  ['cloudflare', 3],
  ['hetzner', 5],
  ['route53', 1],
])(
  'a check of 20 names in a zone of 230 records at %s fetches each of %i pages once',
  async (name, pages) => {
    const labels = Array.from({ length: 230 }, (_, index) => `n${index}`);
    hosted = createHostedApi(labels.map((label) => addressRecord(label)));
    const names = labels.slice(-20).map((label) => `${label}.covey.test`);
    const { sets } = await readZoneRecords(openHosted(name), zoneWith(names), signal);
    expect(sets.filter(({ values }) => values.length > 0)).toEqual(
      names.map((each) => ({ name: each, type: 'A', values: ['127.0.0.1'], ttl: 300 })),
    );
    // The first request looks up the zone.
    expect(hosted.requests).toHaveLength(1 + pages);
  },
  60_000,
);

test('hetzner changes the apex, a wildcard and TXT records, also in a set with another TTL', async () => {
  hosted = createHostedApi([addressRecord('@')]);
  const provider = openHosted('hetzner');
  const changes = [
    { ...addition, name: 'covey.test' },
    { ...addition, name: '*.covey.test' },
    { ...addition, name: '_covey.covey.test', type: 'TXT' },
  ] as const;
  await provider.change([...changes, { ...changes[0], action: 'remove', value: '127.0.0.1' }], signal);
  expect(await provider.read(changes, signal)).toEqual(
    changes.map(({ name, type }) => ({ name, type, values: ['127.0.0.2'], ttl: 60 })),
  );
}, 60_000);

test("rejects a token for Hetzner's old API without a request", async () => {
  hosted = createHostedApi([]);
  await expect(open('hetzner', { AUTH_TOKEN: 'x'.repeat(32) }).read([], signal)).rejects.toThrow(
    'Hetzner Console',
  );
  expect(hosted.requests).toEqual([]);
}, 60_000);

test('a name that Cloudflare proxies is neither adopted nor changed by an earlier plan', async () => {
  hosted = createHostedApi([{ ...addressRecord('www'), proxied: true }, addressRecord('shop')]);
  const provider = openHosted('cloudflare');
  const zone = zoneWith(['www.covey.test', 'shop.covey.test']);
  const records = await readZoneRecords(provider, zone, signal);
  const plan = planZone(zone, records, { addresses: ['127.0.0.2'], adopt: zone.names });
  expect(plan.blocked).toEqual([{ name: 'www.covey.test', reason: 'Cloudflare proxies it' }]);
  expect(nextChanges(plan).map(({ name }) => name)).toEqual(['_covey.covey.test', 'shop.covey.test']);
  await expect(provider.change([addition], signal)).rejects.toThrow('Cloudflare proxies it');
  expect(hosted.requests.filter((request) => !request.startsWith('GET'))).toEqual([]);
}, 60_000);

test('a Route 53 alias is read as one', async () => {
  hosted = createHostedApi([addressRecord('www', 'balancer.covey.test.')]);
  expect(await openHosted('route53').read([addition], signal)).toMatchObject([{ feature: 'alias' }]);
}, 60_000);

test.each([
  ['digitalocean', addition],
  ['cloudflare', addition],
  ['hetzner', addition],
  ['route53', { ...addition, action: 'remove', value: '127.0.0.1' }],
] as const)(
  'an error of %s quotes its reason without the credentials',
  async (name, change) => {
    hosted = createHostedApi([addressRecord('www')], `The TTL is too low for ${TOKEN}`);
    const failure = openHosted(name).change([change], signal);
    await expect(failure).rejects.toThrow('The TTL is too low for ');
    await expect(failure).rejects.not.toThrow('token-0123');
  },
  60_000,
);
