import { describe, expect, it } from 'vitest';
import { publish, routeApp } from '../../../../support/routed-app.ts';

const host = 'shop.example.com';
const domains = [`${host}=web:80`];
const www = (directives: string) => `www.${host} {\n ${directives}\n}\n`;
const withCaddyfile = (text: string, image = 'example/web') => ({
  web: { image, environment: { CADDYFILE: text }, expose: ['80'] },
});

describe('a CADDYFILE without $CONTAINER, on a service outside cluster_default', () => {
  const redirect = www(`redir https://${host}{uri} permanent`);

  it.each([redirect, www('respond "gone" 410'), www('reverse_proxy https://blog.example.org')])(
    'is served if it needs no container: %j',
    (text) => {
      const { release, summary } = routeApp(withCaddyfile(text), { domains });
      expect(release?.domains).toEqual([`www.${host}`, host]);
      expect(summary.warnings).toEqual([]);
    },
  );

  it('does not replace the default domain', () => {
    const settings = { domains: [{ host, path: '', optional: true }] };
    expect(routeApp(withCaddyfile(redirect), { settings }).release?.domains).toEqual([`www.${host}`, host]);
  });

  it.each([
    www('reverse_proxy localhost:80'),
    www('handle {\n reverse_proxy api:80\n }'),
    www('file_server'),
    `${host} {\n respond 1\n}`,
    ':80 {\n respond 1\n}',
    'a.example {',
  ])('is left to the container, with a warning: %j', (text) => {
    const { release } = routeApp(withCaddyfile(text), { domains });
    expect(release?.domains).toEqual([host]);
    expect(release?.warnings).toEqual([expect.stringContaining('name as `$$CONTAINER`')]);
  });

  it('is left to a Caddy image without a warning', () => {
    const { release } = routeApp(withCaddyfile(redirect, 'caddy:2'), { domains });
    expect(release).toMatchObject({ domains: [host], warnings: [] });
  });
});

it('warns about a HAPROXY variable that covey does not apply', () => {
  const { summary } = routeApp({ web: { environment: { HAPROXY: 'smtp: {}' } } });
  expect(summary.warnings).toMatchObject([{ reason: 'key-ignored', subject: 'service web: HAPROXY' }]);
});

describe('a published port', () => {
  it.each<[string, string[], string[]]>([
    ['eclipse-mosquitto:2', ['1883:1883', '9001:9001'], []],
    ['nats', ['4222:4222'], []],
    ['linuxserver/openssh-server', ['2222:2222'], []],
    ['boky/postfix', ['25:25', '587:587'], []],
    ['example/mail', ['127.0.0.1:25:25'], []],
    ['example/mail', ['192.0.2.1:25:25'], ['port-on-master']],
    ['axllent/mailpit', ['1025:1025'], []],
  ])('of %s with %j has the warnings %j', (image, ports, reasons) => {
    const { summary } = routeApp({ server: { image, ...publish(...ports) } });
    expect(summary.warnings?.map(({ reason }) => reason)).toEqual(reasons);
  });
});

describe("a project's own proxy", () => {
  it.each([
    ['caddy:2', 'trusted_proxies'],
    ['nginx:1', 'set_real_ip_from'],
    ['traefik:3', 'forwardedHeaders.trustedIPs'],
  ])('with the image %s gets a warning that names %s', (image, setting) => {
    expect(routeApp({ web: { image }, app: {} }, { domains }).summary.warnings).toMatchObject([
      { reason: 'client-address-hidden', fix: expect.stringContaining(setting) },
    ]);
  });

  it.each<Record<string, object>>([
    { web: { image: 'nginx' }, db: { image: 'postgres' } },
    {
      web: { image: 'traefik', command: ['--entrypoints.web.forwardedHeaders.trustedIPs=172.16.0.0/12'] },
      app: {},
    },
    { web: {}, proxy: { image: 'nginx' } },
  ])('gets no warning in %j', (services) => {
    expect(routeApp(services, { domains }).summary.warnings).toEqual([]);
  });
});
