import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createLogger } from '../../../src/lib/logger.ts';
import { createGoodPartsStore } from '../../../src/proxy/good-parts.ts';
import type { HaproxyConfigPart } from '../../../src/proxy/swarm.ts';
import { readHaproxy } from '../../../src/render/haproxy/checks.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-good-'));
});
afterEach(() => rm(directory, { recursive: true }));
const store = () => createGoodPartsStore(directory, createLogger({ level: 'silent' }));

const app = {
  name: 'foo',
  master: 'n1',
  maintenance: false,
  ip: '10.0.0.1',
  domains: ['a.example.com'],
  haproxy: {},
};
const haproxy = readHaproxy(
  { ssh: { frontend: { mode: 'tcp', bind: ['*:2222'] }, backends: [{ port: 22, ct: 'x' }] } },
  'swarm',
);

it('saves and loads the parts of apps and swarm keys', async () => {
  const caddy = { name: 'foo', master: 'n1', maintenance: false, caddyfile: '' };
  const parts = {
    caddy: new Map([['foo', caddy]]),
    haproxy: new Map<string, HaproxyConfigPart>([
      ['foo', app],
      ['swarm/k', { key: 'k', domains: ['b.example.com'], maintenance: true, haproxy }],
    ]),
    hosts: new Map([['a.example.com', 'foo']]),
  };
  await store().save(parts);
  expect(await store().load()).toEqual(parts);
});

it('saves and loads the hold and forwarding state of apps in a cutover', async () => {
  const waits = { leadsTo: 'n2', waits: 'closed', isAside: true, replicas: { 'foo-web-1': 3 } } as const;
  const passes = { ...app, name: 'bar', passesTo: '10.0.0.2', sendsTo: 'n2', isAside: true };
  const parts = {
    caddy: new Map(),
    haproxy: new Map<string, HaproxyConfigPart>([
      ['foo', { ...app, ...waits }],
      ['bar', passes],
    ]),
    hosts: new Map(),
  };
  await store().save(parts);
  expect(await store().load()).toEqual(parts);
});

it('saves and loads the port routing of an app on several nodes, and its extra hold time', async () => {
  const spread = { containers: ['foo-db-1'], nodes: [{ name: 'n2', address: '10.0.0.2' }] };
  const parts = {
    caddy: new Map(),
    haproxy: new Map<string, HaproxyConfigPart>([['foo', { ...app, spread, longer: 30 }]]),
    hosts: new Map(),
  };
  await store().save(parts);
  expect(await store().load()).toEqual(parts);
});

it('ignores the cutover fields that an older version stored with a site', async () => {
  const own = { name: 'foo', master: 'n1', maintenance: false, caddyfile: 'http://a.example.com {\n}' };
  const cutover = { hold: { http: '/run/h.sock', https: '/run/s.sock' } };
  const stored = { caddy: [{ ...own, cutover }], sites: [own], haproxy: [app] };
  await writeFile(join(directory, 'good-parts.json'), JSON.stringify(stored));
  expect((await store().load()).caddy).toEqual(new Map([['foo', own]]));
});

it('loads a file from an older version without swarm keys and host owners', async () => {
  await writeFile(join(directory, 'good-parts.json'), JSON.stringify({ caddy: [], haproxy: [app] }));
  expect(await store().load()).toEqual({
    caddy: new Map(),
    haproxy: new Map([['foo', app]]),
    hosts: new Map(),
  });
});

it('starts empty if the file is corrupt, and leaves the file unchanged', async () => {
  await writeFile(join(directory, 'good-parts.json'), '{');
  expect(await store().load()).toEqual({ caddy: new Map(), haproxy: new Map(), hosts: new Map() });
  expect(await readFile(join(directory, 'good-parts.json'), 'utf8')).toBe('{');
});
