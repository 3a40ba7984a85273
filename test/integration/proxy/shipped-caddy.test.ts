import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { callCaddyAdmin } from '../../../src/proxy/caddy/admin.ts';
import { type CaddyRuleTable, caddyAllowlist } from '../../../src/render/caddyfile/allowlist.ts';
import { caddyfileMissingModules } from '../../../src/render/caddyfile/problems.ts';
import { SHIPPED_CADDY_MODULES } from '../../../src/render/caddyfile/shipped.ts';
import { sitesWithMissingModules, sitesWithShippedModules } from '../../support/caddy-module-sites.ts';
import { type Node, startNode } from './support.ts';

let node: Node;
let modules: string[];
beforeAll(async () => {
  node = await startNode();
  modules = (await run(['docker', 'exec', node.settings.caddyContainer, 'caddy', 'list-modules'])).split(
    '\n',
  );
});
afterAll(() => node.dispose());

const site = (lines: string) => `# caddy v2\na.example.com {\n${lines}\n}`;

/** Returns Caddy's error for the site, or an empty string. The site is not loaded. */
async function adaptError(lines: string): Promise<string> {
  const socket = join(node.run, 'caddy-admin.sock');
  const sent = { type: 'text/caddyfile', text: site(lines) };
  const { status, body } = await callCaddyAdmin(socket, '/adapt', AbortSignal.timeout(30_000), sent);
  return status === 200 ? '' : body;
}

const modulesIn = (namespace: string) =>
  modules
    .filter((id) => id.slice(0, id.lastIndexOf('.')) === namespace)
    .map((id) => id.slice(namespace.length + 1));

it.each(Object.entries(SHIPPED_CADDY_MODULES))("the list of %s equals Caddy's", (namespace, names) => {
  expect(names.split(' ')).toEqual(modulesIn(namespace));
});

it('Caddy has no DNS provider', () => {
  expect(modulesIn('dns.providers')).toEqual([]);
});

it.each([
  ['matchers', 'http.matchers'],
  ['transports', 'http.reverse_proxy.transport'],
  ['sources', 'http.reverse_proxy.upstreams'],
  ['outputs', 'caddy.logging.writers'],
  ['issuers', 'tls.issuance'],
] as const)("the allowlist has all of Caddy's %s", (table, namespace) => {
  expect(modulesIn(namespace)).not.toEqual([]);
  expect(Object.keys(caddyAllowlist[table])).toEqual(expect.arrayContaining(modulesIn(namespace)));
});

it.each<[CaddyRuleTable, string]>([
  ['site', 'NAME'],
  ['matchers', '@m NAME'],
  ['files', 'file_server {\nNAME\n}'],
  ['fileMatcher', '@m file {\nNAME\n}'],
  ['proxy', 'reverse_proxy c:80 {\nNAME\n}'],
  ['sources', 'reverse_proxy {\ndynamic NAME\n}'],
  ['transports', 'reverse_proxy c:80 {\ntransport NAME\n}'],
  ['http', 'reverse_proxy c:80 {\ntransport http {\nNAME\n}\n}'],
  ['fastcgi', 'reverse_proxy c:80 {\ntransport fastcgi {\nNAME\n}\n}'],
  ['log', 'log {\nNAME\n}'],
  ['outputs', 'log {\noutput NAME\n}'],
  ['tls', 'tls {\nNAME\n}'],
  ['issuers', 'tls {\nissuer NAME\n}'],
  ['acme', 'tls {\nissuer acme {\nNAME\n}\n}'],
  ['clientAuth', 'tls {\nclient_auth {\nNAME\n}\n}'],
  ['pools', 'tls {\nclient_auth {\ntrust_pool NAME\n}\n}'],
])('in the allowlist table %s, exactly the names that Caddy lacks are reported', async (table, template) => {
  const linesOf = (name: string) => template.replace('NAME', name === 'dns' ? 'dns cloudflare' : name);
  const isUnknown = async (name: string) =>
    /unrecognized|unknown|not registered/i.test(await adaptError(linesOf(name)));
  expect(await isUnknown('nonsense')).toBe(true);
  // The official image has `tracing`. Debian's build, which the lab may use instead, omits it.
  const names = Object.entries(caddyAllowlist[table]).flatMap(([name, { instead }]) =>
    name === 'tracing' || instead ? [] : [name],
  );
  const unknown: string[] = [];
  for (const name of names) if (await isUnknown(name)) unknown.push(name);
  expect(names.filter((name) => caddyfileMissingModules(site(linesOf(name))).length > 0)).toEqual(unknown);
});

it.each(sitesWithMissingModules)('Caddy rejects the reported site %j', async (lines) => {
  expect(await adaptError(lines)).toMatch(/unrecognized|not registered/);
});

it.each(sitesWithShippedModules)('Caddy accepts the site %j', async (lines) => {
  expect(await adaptError(lines)).toBe('');
});
