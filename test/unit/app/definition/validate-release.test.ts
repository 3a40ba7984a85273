import { expect, it } from 'vitest';
import { caddyfilesInV2, validateRelease } from '../../../../src/app/definition/describe.ts';
import { aWarning, warningTexts } from '../../../support/warnings.ts';

const networks = { cluster_default: { name: 'cluster_default', external: true } };
const service = (environment: Record<string, string>) => ({
  networks: { cluster_default: null },
  environment,
});
const read = (services: Record<string, object>, more: object = {}) =>
  validateRelease(
    {
      config: { services, networks, ...more },
      project: 'foo',
      commit: '',
      driver: 'anybox/buttervolume:latest',
      hasUpdateScript: false,
    },
    'foo_master.ddb14',
  );
const git = (backends: object[]) =>
  JSON.stringify({ git: { frontend: { mode: 'tcp', bind: ['*:2222', '*:2223'] }, backends } });

it('returns the release and its ports if the compose file is valid', () => {
  const result = read({
    web: service({
      CADDYFILE: 'http://a.example.com {\n\tproxy / $CONTAINER:80\n}',
      HAPROXY: git([{ port: 22, peer_port: 22 }]),
    }),
  });
  expect(result).toMatchObject({ problems: [], warnings: [], release: { domains: ['a.example.com'] } });
  expect(result.release?.routes?.ports).toMatchObject([
    { entry: 'git', published: 2222 },
    { entry: 'git', published: 2223 },
  ]);
});

it('warns about an app without routes', () => {
  expect(read({ db: {} })).toMatchObject({
    problems: [],
    warnings: [aWarning('no-routes')],
  });
});

it('reports the service and location of every problem, including several in one variable', () => {
  const { problems, release } = read(
    {
      web: {
        environment: {
          CADDYFILE: 'http://* {\n\tbind x\n\treverse_proxy $CONTAINER:80\n}',
          HAPROXY: '{"git": {"frontend": {"mode": "udp"}, "backends": [{"port": 0}]}}',
        },
      },
      other: service({ CADDYFILE: 'http://b {\n', HAPROXY: 'a:\n  - b\n c: d' }),
    },
    {
      volumes: { data: { driver: 'anybox/buttervolume:latest', labels: { 'covey.replicate': 'daily' } } },
    },
  );
  expect(release).toBeUndefined();
  const expected = [
    /^service web: CADDYFILE requires .*cluster_default/,
    /^service web: CADDYFILE line 1, column 1: /,
    /^service web: CADDYFILE line 2, column 2: "bind"/,
    /^service web: HAPROXY requires .*cluster_default/,
    /^service web: HAPROXY git\.frontend\.mode: /,
    /^service web: HAPROXY git\.backends\.0\.port: /,
    /^service other: CADDYFILE line 1, column 10: this "{" is never closed/,
    /^service other: HAPROXY is not valid YAML or JSON: .*\(\d+:\d+\)\.$/,
    /^volume data: label `covey\.replicate`: /,
  ];
  for (const pattern of expected) expect(problems).toContainEqual(expect.stringMatching(pattern));
  expect(problems).toHaveLength(expected.length);
});

it('reports a problem that appears only when the proxy configuration is rendered', () => {
  const backends = [
    { name: 'x', port: 22, peer_port: 22 },
    { name: 'x', port: 23, peer_port: 23 },
  ];
  expect(read({ web: service({ HAPROXY: git(backends) }) }).problems).toEqual([
    expect.stringContaining('two different backends of this app have this name'),
  ]);
});

it('converts each valid CADDYFILE to Caddy 2 syntax, and leaves $CONTAINER unchanged', () => {
  const services = {
    web: service({ CADDYFILE: 'http://a {\n\tproxy / $CONTAINER:80\n}' }),
    bad: service({ CADDYFILE: 'http://b {' }),
    none: {},
  };
  expect(caddyfilesInV2({ services })).toEqual([
    { service: 'web', caddyfile: expect.stringContaining('reverse_proxy $CONTAINER:80') },
  ]);
});

it('warns about unreplicated data both in the validation result and in the release', () => {
  const { warnings, release } = read(
    { db: { volumes: [{ type: 'bind', source: '/srv/inbox', target: '/inbox' }] } },
    { volumes: { data: {}, files: { driver: 'anybox/buttervolume:latest' } } },
  );
  expect(warnings).toEqual([
    aWarning('no-routes'),
    aWarning('data-not-replicated', {
      volume: 'foo_data',
      fix: expect.stringContaining('driver: anybox/buttervolume:latest'),
    }),
    aWarning('data-not-replicated', { subject: '/srv/inbox' }),
  ]);
  expect(release).toMatchObject({ warnings: warningTexts(warnings), warningDetails: warnings });
});
