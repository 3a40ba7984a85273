import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ensureDocker } from '../../../lab/host/engine.ts';
import { ensureImages } from '../../../lab/host/images.ts';
import { images, root } from '../../../lab/settings.ts';
import { createLexiconProvider } from '../../../src/handlers/dns/providers/lexicon.ts';

// Runs the Lexicon of the peer's image against imitations of two APIs on loopback.

const { signal } = new AbortController();
const powerDnsSets = new Map<string, object>();
const route53Sets = new Map<string, string>();
let url: string;

function powerDns(body: string): string {
  for (const set of body ? JSON.parse(body).rrsets : []) powerDnsSets.set(set.name + set.type, set);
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

const server = createServer(async (request, response) => {
  const body = await text(request);
  if (!request.url?.startsWith('/api/')) response.end(route53(body));
  else if (request.headers['x-api-key'] === 'correct') response.end(powerDns(body));
  else response.writeHead(401).end();
});

beforeAll(async () => {
  await ensureDocker(() => undefined);
  await ensureImages(() => undefined, undefined, images.peerDeps);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}, 600_000);
afterAll(() => void server.close());

function open(provider: string, credentials: Record<string, string>) {
  // The proxy keeps a request for a real API on loopback.
  const variables = [`AWS_ENDPOINT_URL=${url}`, 'AWS_EC2_METADATA_DISABLED', `https_proxy=${url}`];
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

test('reports an unknown provider, an unknown credential and a rejected token', async () => {
  await expect(open('nothing', {}).read([], signal)).rejects.toThrow(
    /azure.*cloudflare.*digitalocean.*gandi.*googleclouddns.*linode4.*ovh/,
  );
  await expect(open('powerdns', { TOKEN: 'x' }).read([], signal)).rejects.toThrow('AUTH_TOKEN, PDNS_SERVER');
  await expect(open('powerdns', { AUTH_TOKEN: 'wrong', PDNS_SERVER: url }).read([], signal)).rejects.toThrow(
    '401',
  );
}, 60_000);
