import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { callCaddyAdmin } from '../../../src/proxy/caddy/admin.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { caddyfileViolations } from '../../../src/render/caddyfile/problems.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { ordinarySites } from '../../support/ordinary-sites.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(600_000);
const SECRET = 'what-only-the-node-knows';
const FILE = '/data/caddy/secret.txt';

let node: Node;
beforeAll(async () => {
  node = await startNode();
  await mkdir(join(node.data, 'caddy'), { recursive: true });
  await writeFile(join(node.data, 'caddy', 'secret.txt'), SECRET);
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([['a.example.com', 'node-n1']]) }, signal);
});
afterAll(() => node.dispose());

const site = (lines: string) => `# caddy v2\nhttp://a.example.com {\n${lines}\n}`;

/**
 * A CADDYFILE that fails validation can still be rendered, because it may have been deployed before
 * the rule existed.
 */
const rendered = (caddyfile: string) =>
  renderCaddy({
    node: 'n1',
    apps: [{ name: 'shop', master: 'n1', caddyfile, maintenance: false }],
    settings: { internalCa: true },
  });

const loadAndVisit = async (lines: string, path: string) => {
  await node.caddy.load(rendered(site(lines)), signal);
  return (await node.visit('a.example.com', path)).body;
};

const admin = `unix//run//covey/caddy-admin.sock\n header_up Host 127.0.0.1\n}\nrespond /never ${SECRET}`;

describe("a CADDYFILE that can read the node's files or Caddy's admin socket", () => {
  it.each([
    ['root * {query.dir}\nfile_server', '/secret.txt?dir=/data/caddy'],
    ['root * ../data/caddy\nfile_server', '/secret.txt'],
    ['vars root //data/caddy\nfile_server', '/secret.txt'],
    [
      'route {\n request_header Host {query.to}\n root * /srv/{host}\n file_server\n}',
      '/secret.txt?to=../data/caddy',
    ],
    ['templates {\n root ../data/caddy\n}\nrespond `\\{\\{readFile "secret.txt"\\}\\}`', '/'],
    [`@x \`ph(req, 'fi' + 'le.${FILE}') == '${SECRET}'\`\nrespond @x ${SECRET}`, '/'],
    [`reverse_proxy {\n to ${admin}`, '/config/'],
    [`reverse_proxy {\n max_fails 1 to ${admin}`, '/config/'],
  ])('is rejected, and would expose the secret if it were loaded: %j', async (lines, path) => {
    expect(caddyfileViolations(site(lines))).not.toEqual([]);
    expect(await loadAndVisit(lines, path)).toContain(SECRET);
  });
});

describe('a CADDYFILE that passes validation', () => {
  const placeholder = encodeURIComponent(`{file.${FILE}}`);
  it.each([
    ['root * /srv/{host}\nfile_server', `/../..${FILE}`],
    ['root * /srv\nfile_server', `/%2e%2e${FILE}`],
    ['root * /srv\nfile_server', `/..%2f${FILE}`],
    ['root * /srv\ntry_files {query.f}\nfile_server', `/?f=..${FILE}`],
    ['root * /srv\nrewrite * {query.f}\nfile_server', `/?f=/..${FILE}`],
    ['root * /srv\nfile_server {\n index {query.f}\n}', `/?f=..${FILE}`],
    ['respond "{query.f} {uri}"', `/?f=${placeholder}`],
    ['vars f {query.f}\nrespond "{vars.f}"', `/?f=${placeholder}`],
    ['map {query.f} {f} {\n ~(.*) "$1"\n}\nrespond "{f}"', `/?f=${placeholder}`],
    ['error "{query.f}" 400\nhandle_errors {\n respond "{err.message}"\n}', `/?f=${placeholder}`],
    ['vars f {query.f}\n@f vars_regexp f {vars.f} (.*)\nrespond @f "{re.f.1}"', `/?f=${placeholder}`],
  ])("does not expose the node's files to a crafted request: %j", async (lines, path) => {
    expect(caddyfileViolations(site(lines))).toEqual([]);
    expect(await loadAndVisit(lines, path)).not.toContain(SECRET);
  });
});

it.each(ordinarySites)('Caddy adapts the allowlisted site %j', async (lines) => {
  const text = rendered(site(lines)).replaceAll('$CONTAINER', 'shop-web-1');
  const sent = { type: 'text/caddyfile', text };
  const { status, body } = await callCaddyAdmin(join(node.run, 'caddy-admin.sock'), '/adapt', signal, sent);
  expect({ status, body: status === 200 ? '' : body }).toEqual({ status: 200, body: '' });
});
