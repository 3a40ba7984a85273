import { expect, it } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { parseProjectModel } from '../../../../src/app/compose/model.ts';
import { dockerfileFault } from '../../../../src/app/tenant/build-rules.ts';
import { checkTenantPolicy } from '../../../../src/app/tenant/policy.ts';
import { parseYamlNodes } from '../../../../src/app/tenant/yaml-nodes.ts';

const scope = {
  limits: limitsSchema.parse({}),
  project: 'own',
  releaseDir: '/deploy/own',
  driver: 'ours',
  leaving: new Set<string>(),
  taken: [],
};
const check = (config: object, source = '') =>
  checkTenantPolicy(
    parseProjectModel(config),
    scope,
    source === '' ? [] : [{ file: 'compose.yaml', documents: parseYamlNodes(source) }],
  );

it('rejects an unknown compose key by name at every level', () => {
  const unknownKey = { beams: { up: 1 } };
  const config = {
    ...unknownKey,
    services: {
      web: {
        image: 'web:1',
        ...unknownKey,
        build: { context: '/deploy/own', ...unknownKey },
        deploy: unknownKey,
      },
    },
    networks: { default: { name: 'own_default', ...unknownKey } },
    volumes: { data: unknownKey },
    secrets: { key: unknownKey },
  };
  const messages = check(config).map(({ what }) => what);
  expect(
    messages.filter((what) => /beams: this setting is not on the allowlist for tenants$/.test(what)),
  ).toHaveLength(7);
});

it('allows external secrets, but not external configs', () => {
  const external = { key: { name: 'key', external: true } };
  expect(check({ secrets: external })).toEqual([]);
  expect(check({ configs: external })).toMatchObject([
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
])('rejects an image that could come from the node: %s', (image, reason) => {
  expect(check({ services: { web: { image } } })).toMatchObject([{ what: expect.stringContaining(reason) }]);
});

it.each(['registry.example.com:5000/shop:1', 'library/postgres:17', 'localhosts/shop', '10.0.0.9:5000/shop'])(
  'allows the registry image %s',
  (image) => {
    expect(check({ services: { web: { image } } })).toEqual([]);
  },
);

it.each([
  '{"a": "b", "syntax": "example.com/own"}',
  '#!/usr/bin/env x\n{"\\u0073yntax": "example.com/own"}',
  '\ufeff\n {"syntax"\n:\n"example.com/own"}',
])('rejects a custom frontend in a JSON Dockerfile: %j', (text) => {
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
])("limits a volume's schedule to 500 snapshots: %j", (labels, isAllowed) => {
  const messages = isAllowed
    ? []
    : [{ what: expect.stringContaining('labels: the schedule would retain more than 500 snapshots') }];
  expect(check({ volumes: { data: { name: 'own_data', labels } } })).toMatchObject(messages);
});

it('rejects a custom SBOM generator', () => {
  const built = (build: object) =>
    check({ services: { web: { build: { context: '/deploy/own', ...build } } } });
  expect(built({ sbom: 'true', provenance: 'mode=max' })).toEqual([]);
  expect(built({ sbom: 'generator=example.com/own' })).toHaveLength(1);
});

it('checks a very large file quickly, and reports the number of omitted violations', () => {
  const names = Array.from({ length: 9_000 }, (_, index) => `s${index}`);
  const source = `services:\n${names.map((name) => `  ${name}: {pid: host}`).join('\n')}\n`;
  const services = Object.fromEntries(names.map((name) => [name, { pid: 'host' }]));
  const startedAt = performance.now();
  const violations = check({ services }, source);
  expect(performance.now() - startedAt).toBeLessThan(5_000);
  expect(violations).toHaveLength(101);
  expect(violations[99]).toMatchObject({ file: 'compose.yaml', line: 101 });
  expect(violations[100]?.what).toBe('8900 more settings are not allowed for tenants');
});

it('checks very long strings without excessive regex backtracking', () => {
  const startedAt = performance.now();
  const long = 'a'.repeat(250_000);
  expect(check({ services: { [long]: { image: long, hostname: long } } })).toHaveLength(3);
  expect(dockerfileFault('\n'.repeat(250_000))).toBeUndefined();
  expect(performance.now() - startedAt).toBeLessThan(2_000);
});

const checkWithSettings = (config: object) =>
  checkTenantPolicy(parseProjectModel(config), { ...scope, isAdapted: true }, []);

it.each([{ environment: 'TOKEN' }, { external: true }])(
  'allows the build secret %j only in an app with settings',
  (token) => {
    const build = { context: '/deploy/own', secrets: [{ source: 'token' }] };
    const config = { services: { web: { build } }, secrets: { token } };
    expect(checkWithSettings(config)).toEqual([]);
    expect(check(config).map(({ what }) => what)).toContainEqual(expect.stringContaining('is not a file'));
  },
);

it('rejects a build secret without a source, also in an app with settings', () => {
  const build = { context: '/deploy/own', secrets: [{ source: 'token' }] };
  expect(checkWithSettings({ services: { web: { build } }, secrets: { token: {} } })).toHaveLength(1);
});

it('allows `environment` on a config only in an app with settings', () => {
  const config = { configs: { motd: { environment: 'MOTD' } } };
  expect(checkWithSettings(config)).toEqual([]);
  expect(check(config)).toHaveLength(1);
});

it.each<[Record<string, string>, string | undefined]>([
  [{ 'covey.replicate': '30s', 'covey.retention': '1d:1w:4w' }, undefined],
  [{ 'covey.replicate': '10s' }, undefined],
  [{ 'covey.replicate': 'off' }, undefined],
  [{ 'covey.replicate': '9s' }, 'shorter than 10s'],
  [{ 'covey.replicate': '30s', 'covey.snapshot': 'off', 'covey.retention': 'off' }, 'more than 500'],
  [{ 'covey.replicate': '30s', 'covey.snapshot': 'off', 'covey.retention': '1y:2y' }, 'more than 500'],
  [{ 'covey.replicate': '30s', 'covey.snapshot': '30s', 'covey.retention': '1d:1w' }, 'more than 500'],
])('counts the thinned replication snapshots of an app with settings: %j', (labels, fault) => {
  expect(checkWithSettings({ volumes: { data: { name: 'own_data', labels } } })).toMatchObject(
    fault === undefined ? [] : [{ what: expect.stringContaining(fault) }],
  );
});
