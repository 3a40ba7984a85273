import { describe, expect, it } from 'vitest';
import {
  caddyListenAddresses,
  parseAdaptResponse,
  parseListenSlot,
  prepareCaddyConfig,
} from '../../../src/proxy/caddy/config.ts';

const config = {
  admin: { listen: 'unix//run/covey/caddy-admin.sock|0600' },
  apps: {
    http: {
      servers: {
        srv0: { listen: ['unix//run/covey/caddy-http.sock|0600'], routes: [{ terminal: true }] },
        srv1: { listen: ['tcp/127.0.0.1:443', 'unix//run/covey/caddy-https.sock|0600'], logs: {} },
      },
    },
    tls: { automation: {} },
  },
};
const at = {
  slot: '17',
  delay: 500,
  https: '/run/covey/caddy-https.sock',
  asides: { run: '/run/covey', pages: '/srv' },
};
const adaptResponse = (result: unknown) => ({ status: 200, body: JSON.stringify({ result, warnings: [] }) });

describe('the Caddy configuration', () => {
  it('moves its sockets to a slot and keeps its other settings', () => {
    const moved = prepareCaddyConfig(parseAdaptResponse(adaptResponse(config)), at);
    expect(caddyListenAddresses(moved)).toEqual([
      'unix//run/covey/caddy-http.17.sock|0600',
      'tcp/127.0.0.1:443',
      'unix//run/covey/caddy-https.17.sock|0600',
    ]);
    expect(moved).toMatchObject({
      admin: config.admin,
      apps: { tls: config.apps.tls, http: { shutdown_delay: '500ms', servers: { srv1: { logs: {} } } } },
    });
    expect(moved.apps?.http?.servers.srv0?.routes).toEqual([
      {
        match: expect.arrayContaining([
          { vars: { '{http.shutting_down}': ['true'] } },
          { method: ['CLOSE-IDLE'] },
        ]),
        handle: [
          {
            handler: 'subroute',
            routes: [
              expect.objectContaining({ match: [{ vars: { '{http.shutting_down}': ['true'] } }] }),
              expect.objectContaining({ match: [{ method: ['CLOSE-IDLE'] }] }),
              expect.objectContaining({ handle: [expect.objectContaining({ handler: 'headers' })] }),
              expect.objectContaining({ handle: [{ handler: 'vars', covey_stream: '.', covey_poll: '.' }] }),
              expect.objectContaining({ handle: [{ handler: 'vars', covey_poll: '.' }] }),
              expect.objectContaining({ match: [{ not: [{ method: ['GET', 'HEAD', 'OPTIONS'] }] }] }),
            ],
          },
        ],
      },
      { terminal: true },
    ]);
  });

  it('dials its own sockets in the same slot, and other upstreams unchanged', () => {
    const dials = (...dial: string[]) => [{ handle: [{ upstreams: dial.map((each) => ({ dial: each })) }] }];
    const withProxy = structuredClone(config);
    const routes = dials('unix//run/covey/caddy-https.sock', 'unix//run/covey/hold.sock', 'shop-web-1:80');
    Object.assign(withProxy.apps.http.servers.srv0, { routes });
    expect(
      prepareCaddyConfig(
        parseAdaptResponse(adaptResponse(withProxy)),
        at,
      ).apps?.http?.servers.srv0?.routes.at(-1),
    ).toEqual(dials('unix//run/covey/caddy-https.17.sock', 'unix//run/covey/hold.sock', 'shop-web-1:80')[0]);
  });

  it('has an explicit transport in every proxy, including nested ones', () => {
    const proxy = (more: object) => ({ handler: 'reverse_proxy', ...more });
    const withProxy = (inner: object, outer: object, other: object) => {
      const outerProxy = { ...proxy(outer), handle_response: [{ routes: [{ handle: [proxy(inner)] }] }] };
      const servers = { srv0: { listen: [], routes: [{ handle: [outerProxy, proxy(other)] }] } };
      return { apps: { http: { servers } } };
    };
    const http = {
      transport: { protocol: 'http', keep_alive: { max_idle_conns_per_host: 100, idle_timeout: '4s' } },
    };
    const fastcgi = { transport: { protocol: 'fastcgi' } };
    expect(parseAdaptResponse(adaptResponse(withProxy({}, {}, { ...fastcgi })))).toEqual(
      withProxy({ ...http }, { ...http }, { ...fastcgi }),
    );
  });

  it.each([
    ['one upstream', {}, '20s'],
    ['FastCGI', { transport: { protocol: 'fastcgi' } }, '20s'],
    ['its own timeout', { transport: { protocol: 'http', dial_timeout: 5 } }, 5],
    ['two upstreams', { upstreams: [{ dial: 'a:80' }, { dial: 'b:80' }] }, undefined],
    ['retries', { load_balancing: { retries: 2 } }, undefined],
  ])('chooses the dial timeout of a proxy with %s', (_, options, expected) => {
    const proxy = { handler: 'reverse_proxy', upstreams: [{ dial: 'a:80' }], ...options };
    const servers = { srv0: { listen: [], routes: [{ handle: [proxy] }] } };
    const text = JSON.stringify(parseAdaptResponse(adaptResponse({ apps: { http: { servers } } })));
    expect(/"dial_timeout":([^,}]+)/.exec(text)?.[1]).toBe(JSON.stringify(expected));
  });

  it("retries a dial error with the site's passive health checks, or with defaults", () => {
    const next = (health_checks?: object) => {
      const retry_match = [{ not: [{ path: ['*'] }] }];
      const proxy = { handler: 'reverse_proxy', load_balancing: { retries: 20, retry_match }, health_checks };
      const servers = { srv0: { listen: [], routes: [{ handle: [proxy] }] } };
      const [route] =
        parseAdaptResponse(adaptResponse({ apps: { http: { servers } } })).apps?.http?.servers.srv0?.routes ??
        [];
      const [rewritten] = (route as { handle: { errors: { routes: { handle: object[] }[] } }[] }).handle;
      return rewritten?.errors.routes[0]?.handle[0];
    };
    expect(next()).toMatchObject({ health_checks: { passive: { fail_duration: '250ms', max_fails: 1 } } });
    const passive = { fail_duration: 30_000_000_000, max_fails: 3 };
    expect(next({ active: { uri: '/' }, passive })).toHaveProperty('health_checks', { passive });
  });

  it('has hold routes for the scheme of each server', () => {
    const servers = prepareCaddyConfig(parseAdaptResponse(adaptResponse(config)), at).apps?.http?.servers;
    const text = (name: string) => JSON.stringify(servers?.[name]?.named_routes);
    expect(text('srv0')).toContain('-http.sock');
    expect(text('srv0')).not.toContain('"tls"');
    expect(text('srv1')).toContain('-https.sock');
    expect(text('srv1')).toContain('"server_name":"{http.request.host}"');
  });

  it('disables idle limits only if Caddy supports them', () => {
    const servers = (hasIdleLimits: boolean) =>
      Object.values(
        prepareCaddyConfig(parseAdaptResponse(adaptResponse(config)), { ...at, hasIdleLimits }).apps?.http
          ?.servers ?? {},
      );
    const none = { read_idle_timeout: -1, write_idle_timeout: -1 };
    expect(servers(true)).toEqual([expect.objectContaining(none), expect.objectContaining(none)]);
    expect(JSON.stringify(servers(false))).not.toContain('idle_timeout');
  });

  it('leaves the SNI check to Caddy if a client certificate policy lists no hosts', () => {
    const guarded = structuredClone(config);
    const policies = (match: object) => ({
      tls_connection_policies: [{ ...match, client_authentication: { mode: 'require' } }, {}],
    });
    const strict = () =>
      prepareCaddyConfig(parseAdaptResponse(adaptResponse(guarded)), at).apps?.http?.servers.srv1
        ?.strict_sni_host;
    Object.assign(guarded.apps.http.servers.srv1, policies({ match: { sni: ['a.example.com'] } }));
    expect(strict()).toBe(false);
    Object.assign(guarded.apps.http.servers.srv1, policies({}));
    expect(strict()).toBeUndefined();
  });

  it('is unchanged and has no addresses if it has no sites', () => {
    const none = { admin: config.admin };
    expect(prepareCaddyConfig(parseAdaptResponse(adaptResponse(none)), at)).toEqual(none);
    expect(caddyListenAddresses(none)).toEqual([]);
  });

  it.each(['hello', '{}', '{"result":{"apps":{"http":{"servers":[]}}}}'])(
    'is rejected if the adapt response is %s',
    (body) => {
      expect(() => parseAdaptResponse({ status: 200, body })).toThrow(
        'Caddy did not return a valid configuration for the Caddyfile.',
      );
    },
  );

  it.each([
    [200, '["tcp/127.0.0.1:80","unix//run/covey/caddy-http.17.sock|0600"]', '17'],
    [200, '["unix//run/covey/caddy-http.sock|0600"]', undefined],
    [200, 'null', undefined],
    [400, '{"error":"invalid traversal path"}', undefined],
  ])('has its slot parsed from a listen response (%s %s)', (status, body, slot) => {
    expect(parseListenSlot({ status, body })).toBe(slot);
  });
});
