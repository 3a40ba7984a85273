import { expect, it } from 'vitest';
import type { AppRecord } from '../../../src/app/record.ts';
import type { ClusterView } from '../../../src/cluster/view.ts';
import { createReplacementStates } from '../../../src/proxy/replacement-states.ts';
import { withReplacements } from '../../../src/proxy/replacements.ts';
import { renderCaddyPart } from '../../../src/render/caddy.ts';

const caddyfile = 'foo.example.com {\n reverse_proxy Foo-web-1:80\n}';
const app = { name: 'foo', master: 'n1', caddyfile, containers: ['Foo-web-1'], maintenance: false };
const replacements = { names: { 'Foo-web-1': ['0123456789ab'] }, after: 5 };
const view = (master = 'n1'): ClusterView => ({
  apps: [
    { name: 'foo', index: 6, record: { master } as AppRecord },
    { name: 'broken', index: 6, error: 'no JSON' },
  ],
  maintenance: new Set(),
  members: [],
});

it('replaces container names only for a record that is newer than the replacements', () => {
  expect(withReplacements(app, 5, replacements)).toBe(app);
  expect(withReplacements(app, 6, undefined)).toBe(app);
  const replaced = withReplacements(app, 6, replacements);
  expect(replaced.caddyfile).toContain('reverse_proxy 0123456789ab:80');
  expect(replaced.containers).toContain('0123456789ab');
});

it('adds no sites to an app that has none', () => {
  const replaced = withReplacements({ ...app, caddyfile: '' }, 6, replacements);
  const plain = renderCaddyPart({ ...app, caddyfile: '' }, { internalCa: true });
  expect(renderCaddyPart(replaced, { internalCa: true })).toBe(plain);
});

it('adds replacements to views until they are cleared or the app leaves the node', () => {
  const states = createReplacementStates('n1');
  const plain = view();
  expect(states.addTo(plain)).toBe(plain);
  states.set('foo', replacements);
  states.set('broken', replacements);
  states.set('gone', replacements);
  const added = states.addTo(plain);
  expect(added.standIns).toEqual(
    new Map([
      ['foo', replacements],
      ['broken', replacements],
    ]),
  );
  states.set('broken', undefined);
  expect(states.addTo(view('n2'))).not.toHaveProperty('standIns');
  expect(states.addTo(added)).not.toHaveProperty('standIns');
});

it('keeps the peak container count of a service until the record changes', () => {
  const replica = (number: number) => ({
    id: `a${number}`,
    name: `foo-web-${number}`,
    project: 'foo',
    service: 'web',
    number,
    workingDir: '/deploy/foo-now',
    oneOff: false,
    state: 'running',
    health: 'none',
    aliases: {},
  });
  const recorded = (index: number): ClusterView => {
    const record = { master: 'n1', deploy_id: 'now', deploy_date: '', ct: { web: 'foo-web-1' } };
    return { ...view(), apps: [{ name: 'foo', index, record: record as unknown as AppRecord }] };
  };
  const states = createReplacementStates('n1');
  const now = recorded(6);
  const counts = (containers: number[], of = now) => {
    states.setContainers(containers.map(replica));
    return states.addTo(of).replicas?.get('foo');
  };
  const three = { 'foo-web-1': 3 };
  expect([[1], [1, 2, 3], [1, 2], []].map((each) => counts(each))).toEqual([undefined, three, three, three]);
  expect(counts([1, 2, 3, 4])).toEqual({ 'foo-web-1': 4 });
  expect(counts([1, 2], recorded(7))).toEqual({ 'foo-web-1': 2 });
});
