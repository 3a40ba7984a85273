import { expect, it } from 'vitest';
import { engineRequirements } from '../../../../src/app/definition/compose-keys.ts';
import { tryDescribeRelease } from '../../../../src/app/definition/describe.ts';

const validate = (web: object, rest: object = {}, isOld = false) =>
  tryDescribeRelease({
    config: { name: 'foo', services: { web, vpn: {} }, ...rest },
    project: 'foo',
    commit: 'c',
    driver: 'ours',
    hasUpdateScript: false,
    isOld,
  });

it.each<[string, object, object?]>([
  ['service web: `provider` is not supported', { provider: { type: 'x' } }],
  ['service web: `models` is not supported', { models: { m: null } }],
  ['service web: `use_api_socket` is not supported', { use_api_socket: true }],
  ['service web: a mount of type image is not supported', { volumes: [{ type: 'image', target: '/x' }] }],
  ['service web: a mount of type cluster is not supported', { volumes: [{ type: 'cluster', target: '/x' }] }],
  ['config a: `external` is not supported', {}, { configs: { a: { external: true } } }],
  ['config a: `template_driver` is not supported', {}, { configs: { a: { template_driver: 'golang' } } }],
  ['secret a: `driver` is not supported', {}, { secrets: { a: { driver: 'vault' } } }],
  ['service web: `pre_start` is unknown to Docker Compose 2.40', { pre_start: [{ command: ['a'] }] }],
  ['service web: `build.no_cache_filter` is unknown', { build: { no_cache_filter: ['a'] } }],
  ['service web: `post_start.image` is unknown', { post_start: [{ command: ['a'], image: 'b' }] }],
  ['`jobs` is unknown', {}, { jobs: { a: {} } }],
])('rejects a key with "%s"', (problem, web, rest) => {
  expect(validate(web, rest).problems).toEqual([expect.stringContaining(problem)]);
});

it('only warns about a refused key in a commit that has already run, so that it can fail over', () => {
  // Compose rejects an external config only when it creates a container that uses it.
  const idle = { scale: 0, configs: [{ source: 'a' }] };
  const { release, problems } = validate(idle, { configs: { a: { external: true } } }, true);
  expect(problems).toEqual([]);
  expect(release?.warnings).toContainEqual(expect.stringContaining('config a: `external` is not supported'));
});

it('accepts extensions, and refused keys that are switched off', () => {
  expect(validate({ 'x-a': 1, use_api_socket: false, models: {} }, { 'x-b': { c: 1 } }).problems).toEqual([]);
});

it('warns about keys that only Docker Swarm implements', () => {
  const deploy = { mode: 'global', replicas: 1, placement: { constraints: ['a==b'] }, update_config: {} };
  expect(validate({ deploy }).release?.warnings).toContain(
    'In service web, `deploy.mode`, `deploy.placement` only take effect in Docker Swarm. Use the labels `covey.nodes` and `covey.beside` instead.',
  );
  expect(validate({ deploy: { mode: 'replicated', placement: {} } }).release?.warnings.join()).not.toContain(
    'Swarm',
  );
});

it.each<[string, number, object]>([
  ['annotations', 24, { annotations: { a: 'b' } }],
  ['healthcheck.start_interval', 25, { healthcheck: { start_interval: '1s' } }],
  ['volumes.bind.recursive', 25, { volumes: [{ bind: { recursive: 'readonly' } }] }],
  ['volumes.volume.subpath', 26, { volumes: [{ volume: { subpath: 'a' } }] }],
  ['networks.gw_priority', 28, { networks: { a: { gw_priority: 1 }, b: null } }],
])('%s needs Docker Engine %i', (key, engine, web) => {
  expect(engineRequirements({ services: { web } })).toEqual([
    { api: expect.any(Number), message: `service web: \`${key}\` needs Docker Engine ${engine} or later` },
  ]);
});

it.each([
  [
    'service:vpn',
    'put CADDYFILE on service vpn, whose network it shares, and connect vpn to cluster_default',
  ],
  ['host', 'remove `network_mode`, and connect the service to cluster_default'],
])('with network_mode %s, the CADDYFILE error advises what compose allows', (mode, advice) => {
  const environment = { CADDYFILE: 'http://a.example {\n\treverse_proxy $CONTAINER:80\n}' };
  expect(validate({ network_mode: mode, environment }).problems).toEqual([expect.stringContaining(advice)]);
});
