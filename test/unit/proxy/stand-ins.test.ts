import { expect, it } from 'vitest';
import type { AppRecord } from '../../../src/app/record.ts';
import type { View } from '../../../src/cluster/view.ts';
import { createStandIns } from '../../../src/proxy/stand-in-states.ts';
import { withStandInsOf } from '../../../src/proxy/stand-ins.ts';
import { renderCaddyPart } from '../../../src/render/caddy.ts';

const caddyfile = 'foo.example.com {\n reverse_proxy Foo-web-1:80\n}';
const app = { name: 'foo', master: 'n1', caddyfile, containers: ['Foo-web-1'], maintenance: false };
const those = { names: { 'Foo-web-1': ['0123456789ab'] }, after: 5 };
const view = (master = 'n1'): View => ({
  apps: [
    { name: 'foo', index: 6, record: { master } as AppRecord },
    { name: 'broken', index: 6, error: 'no JSON' },
  ],
  maintenance: new Set(),
  members: [],
});

it('stand in only for what the next record names: the old one leads to the old ones', () => {
  expect(withStandInsOf(app, 5, those)).toBe(app);
  expect(withStandInsOf(app, 6, undefined)).toBe(app);
  const stoodIn = withStandInsOf(app, 6, those);
  expect(stoodIn.caddyfile).toContain('reverse_proxy 0123456789ab:80');
  expect(stoodIn.containers).toContain('0123456789ab');
});

it('an app without sites has none with stand-ins either', () => {
  const stoodIn = withStandInsOf({ ...app, caddyfile: '' }, 6, those);
  const plain = renderCaddyPart({ ...app, caddyfile: '' }, { internalCa: true });
  expect(renderCaddyPart(stoodIn, { internalCa: true })).toBe(plain);
});

it('views have them until they are taken back, or the app is not here any more', () => {
  const standIns = createStandIns('n1');
  const plain = view();
  expect(standIns.added(plain)).toBe(plain);
  standIns.set('foo', those);
  standIns.set('broken', those);
  standIns.set('gone', those);
  const added = standIns.added(plain);
  expect(added.standIns).toEqual(
    new Map([
      ['foo', those],
      ['broken', those],
    ]),
  );
  standIns.set('broken', undefined);
  expect(standIns.added(view('n2'))).not.toHaveProperty('standIns');
  expect(standIns.added(added)).not.toHaveProperty('standIns');
});

it('containers that are made anew keep their places until there is another record', () => {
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
  const recorded = (index: number): View => {
    const record = { master: 'n1', deploy_id: 'now', deploy_date: '', ct: { web: 'foo-web-1' } };
    return { ...view(), apps: [{ name: 'foo', index, record: record as unknown as AppRecord }] };
  };
  const standIns = createStandIns('n1');
  const now = recorded(6);
  const counts = (containers: number[], of = now) => {
    standIns.see(containers.map(replica));
    return standIns.added(of).replicas?.get('foo');
  };
  const three = { 'foo-web-1': 3 };
  expect([[1], [1, 2, 3], [1, 2], []].map((each) => counts(each))).toEqual([undefined, three, three, three]);
  expect(counts([1, 2, 3, 4])).toEqual({ 'foo-web-1': 4 });
  expect(counts([1, 2], recorded(7))).toEqual({ 'foo-web-1': 2 });
});
