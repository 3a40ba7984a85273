import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { DockerRegistrySettings } from '../../../../src/docker/images/images.ts';
import { createTagLister } from '../../../../src/docker/images/registry-api/tags.ts';
import { runCommand } from '../../../../src/lib/command.ts';

/** Every server of these tests is on loopback. These addresses are only classified as others. */
const scopes = vi.hoisted(() => new Map<string, string>());
vi.mock('../../../../src/lib/ip-addresses.ts', async (importOriginal) => {
  const original = await importOriginal<typeof import('../../../../src/lib/ip-addresses.ts')>();
  return {
    ...original,
    addressScopeOf: (address) => scopes.get(address) ?? original.addressScopeOf(address),
  };
});

vi.mock('node:dns/promises', () => ({
  lookup: async (host: string) => {
    if (host !== '127.0.0.1' && host !== 'localhost') throw new Error('ENOTFOUND');
    return [{ address: '127.0.0.1', family: 4 }];
  },
}));

const { signal } = new AbortController();
const AUTH = Buffer.from('anna:secret').toString('base64');
const PATH = '/v2/team/shop/tags/list';

type Respond = (request: IncomingMessage, response: ServerResponse, url: URL) => unknown;

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-tags-'));
});
afterEach(async () => {
  scopes.clear();
  vi.useRealTimers();
  await rm(root, { recursive: true });
});

async function write(path: string, content: string | object): Promise<void> {
  await mkdir(dirname(join(root, path)), { recursive: true });
  await writeFile(join(root, path), typeof content === 'string' ? content : JSON.stringify(content), {
    mode: 0o700,
  });
}

/** Starts a server that records the path and the authorization of each request. */
async function serve(respond: Respond, tls?: { key: string; cert: string }) {
  const requests: string[] = [];
  const listener = (request: IncomingMessage, response: ServerResponse) => {
    const url = new URL(request.url ?? '', 'http://registry.test');
    requests.push(`${url.pathname} ${request.headers.authorization ?? 'anonymous'}`);
    void respond(request, response, url);
  };
  const server = tls ? createTlsServer(tls, listener) : createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as { port: number };
  return { host: `127.0.0.1:${port}`, port, requests };
}

const sendTags: Respond = (_request, response) => response.end('{"tags":["1","2","<b>"]}');
const challenge = (response: ServerResponse, realm: string) =>
  response.writeHead(401, { 'www-authenticate': `Bearer realm="${realm}",service="lab"` }).end();
const requireToken =
  (realm: string): Respond =>
  (request, response, url) =>
    request.headers.authorization === 'Bearer ok'
      ? sendTags(request, response, url)
      : challenge(response, realm);

function lister(daemon: Partial<DockerRegistrySettings> = {}) {
  const registrySettings = async () => ({
    mirrors: [],
    insecureHosts: [],
    insecureNetworks: ['127.0.0.0/8'],
    ...daemon,
  });
  const listTags = createTagLister(
    { dockerConfig: root, env: { PATH: `${root}:/usr/bin:/bin` } },
    { registrySettings },
  );
  return (host: string, tenant?: string) => listTags({ host, repository: 'team/shop' }, tenant, signal);
}

async function createCertificate() {
  const [key, cert] = [join(root, 'key.pem'), join(root, 'cert.pem')];
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=registry'.split(
    ' ',
  );
  await runCommand('openssl', [
    ...request,
    '-keyout',
    key,
    '-out',
    cert,
    '-addext',
    'subjectAltName=IP:127.0.0.1',
  ]);
  return { key: await readFile(key, 'utf8'), cert: await readFile(cert, 'utf8') };
}

it('reads 12,000 tags page by page, and renews a token that expires meanwhile', async () => {
  const all = Array.from({ length: 12_000 }, (_, at) => `1.${at}`);
  let issued = 0;
  const tokens = await serve((_request, response) => response.end(JSON.stringify({ token: `t${++issued}` })));
  const registry = await serve((request, response, { searchParams }) => {
    const start = all.indexOf(searchParams.get('last') ?? '') + 1;
    if (request.headers.authorization !== (start < 6_000 ? 'Bearer t1' : 'Bearer t2'))
      return challenge(response, `http://${tokens.host}/token`);
    const tags = all.slice(start, start + Number(searchParams.get('n')));
    if (tags.at(-1) !== all.at(-1))
      response.setHeader('link', `<${PATH}?n=1000&last=${tags.at(-1)}>; rel="next"`);
    return response.end(JSON.stringify({ tags }));
  });
  await write('config.json', { auths: { [registry.host]: { auth: AUTH } } });
  expect(await lister()(registry.host)).toEqual({ tags: all, isComplete: true });
  expect(tokens.requests).toEqual([`/token Basic ${AUTH}`, `/token Basic ${AUTH}`]);
  expect(registry.requests).toHaveLength(14);
});

it('stops after 200 pages, and rejects a response that is too large or is not a list', async () => {
  const endless = await serve((_request, response) =>
    response.writeHead(200, { link: `<${PATH}>; rel=next` }).end('{"tags":null}'),
  );
  expect(await lister()(endless.host)).toEqual({ tags: [], isComplete: false });
  expect(endless.requests).toHaveLength(200);
  const large = await serve((_request, response) => response.end(Buffer.alloc(17 * 2 ** 20)));
  await expect(lister()(large.host)).rejects.toThrow('larger than 16 MiB');
  const other = await serve((_request, response) => response.end('private text'));
  await expect(lister()(other.host)).rejects.toThrow(/^[\d.:]+ did not respond with a list of tags.$/);
});

it('uses the identity token of a credential helper', async () => {
  const tokens = await serve(async (request, response) => {
    const isValid = new URLSearchParams(await text(request)).get('refresh_token') === 'refresh';
    response.end(JSON.stringify({ access_token: isValid ? 'ok' : 'no' }));
  });
  const registry = await serve(requireToken(`http://${tokens.host}/token`));
  await write('config.json', { credHelpers: { [registry.host]: 'lab' } });
  const reply = JSON.stringify({ Username: '<token>', Secret: 'refresh' });
  await write('docker-credential-lab', `#!/bin/sh\n[ "$(cat)" = ${registry.host} ] && echo '${reply}'\n`);
  expect((await lister()(registry.host)).tags).toEqual(['1', '2']);
});

it("sends the login neither to the target of a redirect nor to that server's token service", async () => {
  const tokens = await serve((_request, response) => response.end('{"token":"ok"}'));
  const target = await serve(requireToken(`http://${tokens.host}/token`));
  const registry = await serve(({ headers }, response) =>
    headers.authorization
      ? response.writeHead(307, { location: `http://${target.host}/moved` }).end()
      : response.writeHead(401, { 'www-authenticate': 'Basic realm="lab"' }).end(),
  );
  await write('config.json', { auths: { [registry.host]: { auth: AUTH } } });
  expect((await lister()(registry.host)).tags).toEqual(['1', '2']);
  expect([...target.requests, ...tokens.requests]).toEqual([
    '/moved anonymous',
    '/moved Bearer ok',
    '/token anonymous',
  ]);
});

it("connects to an internal address for a tenant only with the tenant's login for that address", async () => {
  const { host, port, requests } = await serve(sendTags);
  const auths = { [host]: { auth: AUTH }, [`localhost:${port}`]: { auth: AUTH } };
  await write('config.json', { auths });
  await write('tenants/agency/config.json', { auths });
  await expect(lister()(host, 'other')).rejects.toThrow('its address is internal');
  await expect(lister()(`localhost:${port}`, 'agency')).rejects.toThrow('its address is internal');
  expect(requests).toEqual([]);
  expect((await lister()(host, 'agency')).tags).toEqual(['1', '2']);
});

it.each<[string, (target: string) => Respond]>([
  ['redirect', (location) => (_request, response) => response.writeHead(302, { location }).end()],
  ['token service', requireToken],
  [
    'link',
    (next) => (_request, response) =>
      response.writeHead(200, { link: `<${next}>; rel="next"` }).end('{"tags":[]}'),
  ],
])("does not follow a public registry's %s to an internal address", async (_kind, referTo) => {
  const internal = await serve(sendTags);
  const registry = await serve(referTo(`http://localhost:${internal.port}/`));
  scopes.set('127.0.0.1', 'public');
  await expect(lister()(registry.host)).rejects.toThrow(
    `localhost:${internal.port}, because its address is internal`,
  );
  expect(internal.requests).toEqual([]);
});

it('verifies the certificate and requires HTTPS, unless Docker treats the registry as insecure', async () => {
  const tls = await createCertificate();
  const plain = await serve(sendTags);
  const registry = await serve(sendTags, tls);
  const downgrading = await serve(requireToken(`http://${plain.host}/token`), tls);
  const strict = lister({ insecureNetworks: [] });
  await expect(strict(registry.host)).rejects.toThrow('SELF_SIGNED');
  await expect(strict(plain.host)).rejects.toThrow('Cannot connect');
  expect(
    (await lister({ insecureNetworks: [], insecureHosts: [registry.host] })(registry.host)).tags,
  ).toHaveLength(2);
  for (const { host } of [registry, downgrading]) await write(`certs.d/${host}/ca.crt`, tls.cert);
  expect((await strict(registry.host)).tags).toHaveLength(2);
  await expect(strict(downgrading.host)).rejects.toThrow('does not use HTTPS');
  expect(plain.requests).toEqual([]);
});

it('lists the tags of Docker Hub at the first mirror that has them, also for a tenant', async () => {
  const empty = await serve((_request, response) => response.writeHead(404).end());
  const full = await serve(sendTags);
  const mirrors = [`http://${empty.host}/`, `http://${full.host}/hub`];
  expect((await lister({ mirrors })('registry-1.docker.io', 'agency')).tags).toEqual(['1', '2']);
  expect(full.requests).toEqual([`/hub${PATH} anonymous`]);
  await expect(lister({ mirrors: mirrors.slice(0, 1) })('registry-1.docker.io')).rejects.toThrow(
    'HTTP 404. Cannot resolve registry-1.docker.io.',
  );
});

it('waits for a short Retry-After, and sends nothing during a long one', async () => {
  const delays = ['1', '3600'];
  const registry = await serve((request, response, url) => {
    const delay = delays.shift();
    return delay ? response.writeHead(429, { 'retry-after': delay }).end() : sendTags(request, response, url);
  });
  const list = lister();
  await expect(list(registry.host)).rejects.toThrow('limits the rate of requests');
  await expect(list(registry.host)).rejects.toThrow('limits the rate of requests');
  expect(registry.requests).toHaveLength(2);
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 3_600_000 });
  expect((await list(registry.host)).tags).toEqual(['1', '2']);
});
