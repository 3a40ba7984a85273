import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { formatHold } from '../../../../../src/app/hold.ts';
import { viewOf } from '../../../../../src/cluster/view.ts';
import type { Container } from '../../../../../src/docker/engine.ts';
import { createSiteAccessCheck } from '../../../../../src/handlers/routes/site-protection/access-check.ts';
import { createOwnCallCheck } from '../../../../../src/handlers/routes/site-protection/own-calls.ts';
import { readSiteRequest } from '../../../../../src/handlers/routes/site-protection/site-request.ts';
import { ACCESS_STATUS } from '../../../../../src/proxy/caddy/access-subrequest.ts';
import { holdId } from '../../../../../src/render/haproxy/hold.ts';

/** Port 40000 of 172.18.0.2, 172.18.0.3 and 10.0.0.9 is connected to the node, and port 40001 to the gateway. */
const SOCKETS = [
  ...['020012AC', '030012AC', '0900000A'].map((client) => ` 0: 0100000A:01BB ${client}:9C40 01 0:0 \n`),
  ' 0: 010012AC:01BB 020012AC:9C41 01 0:0 \n',
].join('');
const OWN_CALL = '/172.18.0.2:40000/10.0.0.1:443';
const ALL_SITES = { site: '*', id: 'a' };

const SITE = { ct: { web: 'shop-web-1' }, caddyfile: 'shop.test {\n\treverse_proxy shop-web-1:80\n}' };

interface Call {
  /** The service and the image of the calling container. */
  caller?: { service: string; imageId: string };
  /** The path of Caddy's subrequest. */
  url?: string;
  headers?: object;
  fields?: object;
  isCommitted?: boolean;
}

async function statusOf({
  url = OWN_CALL,
  caller,
  headers,
  fields,
  isCommitted = true,
}: Call): Promise<number> {
  const tables = await mkdtemp(join(tmpdir(), 'covey-tables-'));
  onTestFinished(() => rm(tables, { recursive: true }));
  await writeFile(join(tables, 'tcp'), SOCKETS);
  const base = { repo_url: 'r', branch: 'b', master: 'n1', settings: {}, protection: [ALL_SITES], ...SITE };
  const record = JSON.stringify({ ...base, ...fields });
  const hold = formatHold({ node: 'n1', from: 'n1', operation: 'o', state: 'held', next: record });
  const view = viewOf({
    apps: isCommitted ? [{ key: 'app/shop', value: record, modifyIndex: 1 }] : [],
    holds: isCommitted ? [] : [{ key: 'covey/hold/shop', value: hold, modifyIndex: 1 }],
    members: [],
    maintenance: [],
  });
  const web = { service: 'web', imageId: 'nginx', dependsOn: ['php'], networks: {} };
  const networks = { shop_default: '172.18.0.2', overlay: '10.0.0.9' };
  const containers = [web, { ...web, ...caller, networks }] as unknown as Container[];
  const authenticate = () => expect.unreachable();
  const check = createSiteAccessCheck({
    addressLists: () => new Map(),
    checkProofKey: () => 'key',
    view: () => view,
    loadSigner: async () => undefined,
    authenticateToken: authenticate,
    authenticateTokenId: authenticate,
    onSignedIn: () => undefined,
    webUi: () => undefined,
    isOwnCall: createOwnCallCheck({
      nodeAddresses: () => ['10.0.0.1'],
      listContainers: async (project) => (project === 'shop' ? containers : []),
      interfaces: () => [
        { address: '10.0.0.1', cidr: '10.0.0.1/24' },
        { address: '172.18.0.1', cidr: '172.18.0.1/16' },
      ],
      tables,
    }),
  });
  const described = { 'covey-app': holdId('shop'), 'covey-host': 'shop.test', 'covey-uri': '/' };
  const own = { 'x-forwarded-proto': 'https', authorization: 'Bearer own' };
  const request = readSiteRequest({ ...described, ...own, ...headers }, url);
  return (await check(request ?? expect.unreachable())).status;
}

test.each<[string, Call]>([
  ["covey's sign-in", {}],
  ['a password', { fields: { protection: [{ ...ALL_SITES, password_hash: 'hash' }] } }],
  [
    'a further rule for a path',
    { fields: { protection: [ALL_SITES, { site: '*/admin', id: 'b', adds: true }] } },
  ],
  ['a backend behind its web server', { caller: { service: 'php', imageId: 'php' } }],
  ["a worker with its web server's image", { caller: { service: 'worker', imageId: 'nginx' } }],
  ['no committed record yet', { isCommitted: false }],
])('an app with %s reaches its own site, and retains its Authorization header', async (_, call) => {
  expect(await statusOf(call)).toBe(ACCESS_STATUS.admit);
});

test.each<[string, Call]>([
  ["another app's container", { url: '/172.18.0.3:40000/10.0.0.1:443' }],
  ['the same address and port on another node', { url: '/172.18.0.2:40000/10.0.0.2:443' }],
  ['a connection to a gateway, which every node has', { url: '/172.18.0.2:40001/172.18.0.1:443' }],
  ['a connection that the kernel has only to another address', { url: '/172.18.0.2:40001/10.0.0.1:443' }],
  ['a call through another node', { url: '/10.0.0.1:40000/10.0.0.2:443' }],
  ["a client with the container's overlay address", { url: '/10.0.0.9:40000/10.0.0.1:443' }],
  ["a forged header and an older peer's subrequest", { url: '/', headers: { 'covey-client': '172.18.0.2' } }],
  ["a client behind the app's own proxy", { headers: { 'covey-forwarded-for': '192.0.2.9' } }],
  ["a tunnel in the app's project", { caller: { service: 'tunnel', imageId: 'frpc' } }],
  [
    'an app with a public path',
    { fields: { protection: [ALL_SITES, { site: '*/hook', id: 'b', public: true }] } },
  ],
  ['an app with public sites', { fields: { protection: [{ site: 'shop.test', id: 'b' }] } }],
  ['an app with an exception', { fields: { protection: [ALL_SITES, { site: 'other.test', id: 'b' }] } }],
  ['an app without settings', { fields: { settings: undefined } }],
])('the site stays private for %s', async (_, call) => {
  expect(await statusOf(call)).toBe(401);
});
