import { describe, expect, it } from 'vitest';
import { serializeCaddyConfig } from '../../../src/proxy/caddy/json.ts';

const proxy = (dial: string, more = {}) => ({ handler: 'reverse_proxy', upstreams: [{ dial }], ...more });
const encode = { handler: 'encode', encodings: { gzip: {} } };
const encodeUnlessEvents = {
  handler: 'subroute',
  routes: [{ match: [{ not: [{ header: { Accept: ['*text/event-stream*'] } }] }], handle: [encode] }],
};
const site = (...handle: object[]) => ({
  match: [{ host: ['a.test'] }],
  handle: [{ handler: 'subroute', routes: [{ handle }] }],
});

/** Returns a site as Caddy receives it, without the subroute level. */
const served = (...handle: object[]) => ({ match: [{ host: ['a.test'] }], handle });

/** Serializes the routes, and returns the resulting sites and named routes. */
function shared(...routes: object[]) {
  const server = { listen: [':80'], routes, named_routes: { own: {} } };
  const config = { apps: { http: { servers: { srv0: server } } } };
  const { routes: sites, named_routes: named } = JSON.parse(serializeCaddyConfig(config)).apps.http.servers
    .srv0;
  return { sites, named };
}

it('shares one route, including the preceding encoder, between proxies that differ only in their upstream', () => {
  const { sites, named } = shared(
    site(encode, proxy('a:80')),
    site(encode, proxy('b{http.vars.covey_stream}:81')),
  );
  const [own, name = '', ...more] = Object.keys(named);
  expect([own, more]).toEqual(['own', []]);
  expect(named[name]).toEqual({ handle: [encodeUnlessEvents, proxy('{http.vars.covey_upstream}')] });
  const proxyCall = (upstream: string) =>
    served({ handler: 'vars', covey_upstream: upstream }, { handler: 'invoke', name });
  expect(sites).toEqual([proxyCall('a:80'), proxyCall('b{http.vars.covey_stream}:81')]);
});

it('shares one route between proxies with the default connection pool', () => {
  const transport = { protocol: 'http', keep_alive: { max_idle_conns_per_host: 100, idle_timeout: '4s' } };
  const { named } = shared(site(proxy('a:80', { transport })), site(proxy('b:80', { transport })));
  expect(Object.values(named)).toEqual([
    {},
    { handle: [proxy('{http.vars.covey_upstream}', { transport })] },
  ]);
});

it('does not share a route between proxies with different options', () => {
  const headers = (name: string) => ({ headers: { request: { set: { Host: [name] } } } });
  const { named } = shared(site(proxy('a:80', headers('a'))), site(proxy('a:80', headers('b'))));
  expect(Object.keys(named)).toHaveLength(3);
});

it.each([
  ['health checks', proxy('a:80', { health_checks: { passive: { fail_duration: 1 } } })],
  ['a load balancing policy', proxy('a:80', { load_balancing: { selection_policy: { policy: 'first' } } })],
  ['its own response handlers', proxy('a:80', { handle_response: [{ routes: [] }] })],
  ['several upstreams', { ...proxy('a:80'), upstreams: [{ dial: 'a:80' }, { dial: 'b:80' }] }],
  ['a request limit', { ...proxy('a:80'), upstreams: [{ dial: 'a:80', max_requests: 3 }] }],
  ['TLS', proxy('a:443', { transport: { protocol: 'http', tls: {} } })],
  ['another protocol', proxy('a:9000', { transport: { protocol: 'fastcgi' } })],
  ['a connection limit', proxy('a:80', { transport: { protocol: 'http', max_conns_per_host: 3 } })],
  ['a socket as its upstream', proxy('unix//run/a.sock')],
  ['an upstream that depends on the request', proxy('{http.request.host}:80')],
])('does not share a proxy that has %s', (_, own) => {
  expect(shared(site(own))).toEqual({ sites: [served(own)], named: { own: {} } });
});

it('gives each proxy with its own connection pool a named route of its own', () => {
  const own = proxy('a:80', { transport: { protocol: 'http', keep_alive: { max_idle_conns: 3 } } });
  const { sites, named } = shared(site(own), { ...site(own), match: [{ host: ['b.test'] }] });
  const [, ...names] = Object.keys(named);
  expect(names.map((name) => named[name])).toEqual([{ handle: [own] }, { handle: [own] }]);
  expect(sites).toMatchObject(names.map((name) => ({ handle: [{ handler: 'invoke', name }] })));
});

describe('a site with the diversion route', () => {
  const mark = { handler: 'vars', covey_aside: 'ca978112ca1b' };
  const divert = { handler: 'invoke', name: 'covey-aside' };
  const headers = (...values: string[]) => ({ handler: 'headers', response: { set: { 'X-App': values } } });
  const marked = { ...mark, covey_upstream: 'a:80' };
  const levels = (...routes: object[]) => ({
    match: [{ host: ['a.test'] }],
    handle: [{ handler: 'subroute', routes }],
  });

  it('is reduced to two handlers if it is a plain proxy', () => {
    const { sites, named } = shared(levels({ handle: [mark, divert] }, { handle: [encode, proxy('a:80')] }));
    const [, name = ''] = Object.keys(named);
    expect(sites).toEqual([served(marked, { handler: 'invoke', name })]);
    expect(named[name]).toEqual({
      handle: [divert, encodeUnlessEvents, proxy('{http.vars.covey_upstream}')],
    });
  });

  it('is reduced to two handlers if it also sets its own header values', () => {
    const withHeader = (app: string) =>
      levels({ handle: [mark, divert] }, { handle: [headers(app, '{http.request.host}'), proxy('a:80')] });
    const { sites, named } = shared(withHeader('a'), withHeader('b'));
    const [call] = sites[0].handle.slice(1);
    expect(sites).toEqual(['a', 'b'].map((app) => served({ ...marked, covey_3: app }, call)));
    const proxies = expect.objectContaining({ handler: 'invoke' });
    const common = headers('{http.vars.covey_3}', '{http.request.host}');
    expect(named[call.name]).toEqual({ handle: [divert, common, proxies] });
    expect(Object.keys(named)).toHaveLength(3);
  });

  it('keeps any other handler in its position', () => {
    const own = { handler: 'static_response', status_code: 103 };
    const { sites } = shared(
      levels({ handle: [mark, divert] }, { handle: [headers('a'), own, proxy('a:80')] }),
    );
    const proxyCall = [
      { handler: 'vars', covey_upstream: 'a:80' },
      expect.objectContaining({ handler: 'invoke' }),
    ];
    expect(sites).toEqual([served(mark, divert, headers('a'), own, ...proxyCall)]);
  });

  it('sets its upstream after a handler that sets variables', () => {
    const own = { handler: 'vars', covey_upstream: 'b:80' };
    const { sites } = shared(levels({ handle: [mark, divert] }, { handle: [own, proxy('a:80')] }));
    expect(sites[0].handle.slice(0, 4)).toEqual([mark, divert, own, { ...own, covey_upstream: 'a:80' }]);
  });

  it.each([
    ['limited to some paths', { match: [{ path: ['/x'] }], handle: [headers('a')] }],
    ['part of a group', { group: 'a', handle: [headers('a')] }],
    ['terminal', { handle: [headers('a')], terminal: true }],
  ])('keeps the nesting of a route that is %s', (_, own) => {
    const all = levels({ handle: [mark, divert] }, own);
    expect(shared(all)).toEqual({ sites: [all], named: { own: {} } });
  });

  it('keeps a subroute that has error routes', () => {
    const inner = { handler: 'subroute', routes: [{ handle: [headers('a')] }], errors: { routes: [] } };
    expect(shared(site(inner)).sites).toEqual([served(inner)]);
  });
});
