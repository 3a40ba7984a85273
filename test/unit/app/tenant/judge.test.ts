import { expect, it } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { dockerfileFault } from '../../../../src/app/tenant/build-rules.ts';
import { judge } from '../../../../src/app/tenant/judge.ts';
import { readPlaces } from '../../../../src/app/tenant/places.ts';

const about = {
  limits: limitsSchema.parse({}),
  project: 'own',
  folder: '/deploy/own',
  driver: 'ours',
  leaving: new Set<string>(),
  taken: [],
};
const judged = (config: object, source = '') =>
  judge(config, about, source === '' ? [] : [{ file: 'compose.yaml', documents: readPlaces(source) }]);

it('refuses by name what a later compose brings, wherever that stands', () => {
  const later = { beams: { up: 1 } };
  const config = {
    ...later,
    services: {
      web: { image: 'web:1', ...later, build: { context: '/deploy/own', ...later }, deploy: later },
    },
    networks: { default: { name: 'own_default', ...later } },
    volumes: { data: later },
    secrets: { key: later },
  };
  const told = judged(config).map(({ what }) => what);
  expect(
    told.filter((what) => /beams: this setting is not on the allowlist for tenants$/.test(what)),
  ).toHaveLength(7);
});

it('lets an app have secrets that are kept for it, and no config of others', () => {
  const external = { key: { name: 'key', external: true } };
  expect(judged({ secrets: external })).toEqual([]);
  expect(judged({ configs: external })).toMatchObject([
    { what: 'config key: external: this setting is not allowed for tenants' },
  ]);
});

it.each([
  ['LOCALHOST:5000/shop', 'a registry on the node itself'],
  ['Localhost/shop', 'a registry on the node itself'],
  ['ip6-localhost:5000/shop', 'a registry on the node itself'],
  ['0x7f.1:5000/shop', 'a registry on the node itself'],
  ['[::ffff:127.0.0.1]:5000/shop', 'a registry on the node itself'],
  ['library/bankmaster22222-web', 'another app has built'],
])('lets no image be taken from the node, however it is written: %s', (image, why) => {
  expect(judged({ services: { web: { image } } })).toMatchObject([{ what: expect.stringContaining(why) }]);
});

it.each(['registry.example.com:5000/shop:1', 'library/postgres:17', 'localhosts/shop', '10.0.0.9:5000/shop'])(
  'lets all others be: %s',
  (image) => {
    expect(judged({ services: { web: { image } } })).toEqual([]);
  },
);

it.each([
  '{"a": "b", "syntax": "example.com/own"}',
  '#!/usr/bin/env x\n{"\\u0073yntax": "example.com/own"}',
  '\ufeff\n {"syntax"\n:\n"example.com/own"}',
])('lets no other program read a Dockerfile of JSON: %j', (text) => {
  expect(dockerfileFault(text)).toMatchObject({
    what: expect.stringContaining('custom frontends are not allowed'),
  });
});

it.each<[Record<string, string>, boolean]>([
  [{}, true],
  [{ 'covey.replicate': '1m' }, true],
  [{ 'covey.retention': '1d:1w:4w', 'covey.snapshot': '5m' }, true],
  [{ 'covey.replicate': 'off', 'covey.snapshot': 'off', 'covey.retention': 'off' }, true],
  [{ 'covey.retention': 'off' }, false],
  [{ 'covey.snapshot': '1s' }, false],
  [{ 'covey.retention': '1m:1y' }, false],
])('lets a volume have so many snapshots as the store of all bears: %j', (labels, isAllowed) => {
  const told = isAllowed
    ? []
    : [{ what: expect.stringContaining('labels: the schedule would retain more than 500 snapshots') }];
  expect(judged({ volumes: { data: { name: 'own_data', labels } } })).toMatchObject(told);
});

it('lets no other program look at what is built', () => {
  const built = (build: object) =>
    judged({ services: { web: { build: { context: '/deploy/own', ...build } } } });
  expect(built({ sbom: 'true', provenance: 'mode=max' })).toEqual([]);
  expect(built({ sbom: 'generator=example.com/own' })).toHaveLength(1);
});

it('is done soon with as much as a file may hold, and tells how much is left', () => {
  const names = Array.from({ length: 9_000 }, (_, index) => `s${index}`);
  const source = `services:\n${names.map((name) => `  ${name}: {pid: host}`).join('\n')}\n`;
  const services = Object.fromEntries(names.map((name) => [name, { pid: 'host' }]));
  const begun = performance.now();
  const refusals = judged({ services }, source);
  expect(performance.now() - begun).toBeLessThan(5_000);
  expect(refusals).toHaveLength(101);
  expect(refusals[99]).toMatchObject({ file: 'compose.yaml', line: 101 });
  expect(refusals[100]?.what).toBe('8900 more settings are not allowed for tenants');
});

it('takes no time for texts that patterns could dwell on', () => {
  const begun = performance.now();
  const long = 'a'.repeat(250_000);
  expect(judged({ services: { [long]: { image: long, hostname: long } } })).toHaveLength(3);
  expect(dockerfileFault('\n'.repeat(250_000))).toBeUndefined();
  expect(performance.now() - begun).toBeLessThan(2_000);
});
