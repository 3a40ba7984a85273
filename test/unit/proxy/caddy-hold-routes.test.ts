import { describe, expect, it } from 'vitest';
import { namedHoldRoutes, withDiversion } from '../../../src/proxy/caddy/hold-routes.ts';

const paths = { run: '/run/covey', pages: '/srv' };
const mark = { handler: 'vars', covey_aside: 'ca978112ca1b' };
const encode = { handler: 'encode' };
const respond = { handler: 'static_response' };
const invoke = { handler: 'invoke', name: 'covey-aside' };
const site = (...routes: object[]) => ({
  match: [{ host: ['a.example.com'] }],
  handle: [{ handler: 'subroute', routes }],
  terminal: true,
});
const routesOf = (routes: object[]) => routes.map(withDiversion);

describe('the diversion route of a site', () => {
  it("comes right after the app's marker, before all handlers from the CADDYFILE", () => {
    const own = site({ match: [{ path: ['/x'] }], handle: [encode] }, { handle: [encode, mark, respond] });
    expect(routesOf([own])).toEqual([
      site(
        { handle: [mark, invoke] },
        { match: [{ path: ['/x'] }], handle: [encode] },
        { handle: [encode, respond] },
      ),
    ]);
    expect(routesOf([site({ handle: [mark] }, { handle: [respond] })])).toEqual([
      site({ handle: [mark, invoke] }, { handle: [respond] }),
    ]);
  });

  it('is not added to a route without a marker', () => {
    const other = [
      site({ handle: [{ handler: 'vars', x: 'y' }] }),
      { terminal: true },
      { handle: [respond] },
    ];
    expect(routesOf(other)).toEqual(other);
  });

  it("sends a subrequest to the app's hold socket while the marker file exists, and is not terminal", () => {
    const named_routes = namedHoldRoutes('https', paths);
    const [route] = JSON.parse(JSON.stringify(named_routes['covey-aside'])).handle;
    const fileExists = { file: { root: '/run/covey', try_files: ['/aside-{http.vars.covey_aside}'] } };
    const holdRoute = route.routes.find(({ match }: { match: object[] }) => 'file' in (match[0] ?? {}));
    expect(holdRoute.match).toEqual([fileExists]);
    expect(holdRoute).not.toHaveProperty('terminal');
    expect(holdRoute.handle).toEqual([{ handler: 'invoke', name: 'covey-wait' }]);
    expect(JSON.stringify(named_routes['covey-wait'])).toContain(
      '"upstreams":[{"dial":"unix//run/covey/hold-{http.vars.covey_aside}-https.sock"}]',
    );
  });

  it.each([false, true])('has the condition of each of its routes (protected sites: %s)', (isProtected) => {
    const { match, handle } = JSON.parse(
      JSON.stringify(namedHoldRoutes('https', paths, isProtected)['covey-aside']),
    );
    expect(match).toHaveLength(isProtected ? 6 : 5);
    for (const route of handle[0].routes) expect(match).toEqual(expect.arrayContaining(route.match));
  });

  it('defines each handler once, because Caddy provisions all of them on each load', () => {
    const text = JSON.stringify(namedHoldRoutes('https', paths));
    // A request whose TLS a proxy has terminated is forwarded over HTTP.
    const forwarders = ['http', 'https'].map((scheme) => `pass-{http.vars.covey_aside}-${scheme}.sock`);
    const parts = ['hold-{', ...forwarders, '"file_server"', 'This site is under maintenance.'];
    expect(parts.map((part) => text.split(part).length - 1)).toEqual([1, 1, 1, 1, 1]);
  });

  it("forwards with the direct sender's address, so that the receiver still trusts a load balancer", () => {
    const named_routes = namedHoldRoutes('http', paths);
    const sender = '{"handler":"vars","client_ip":"{http.request.remote.host}"}';
    const upstream = '"upstreams":[{"dial":"unix//run/covey/pass-{http.vars.covey_aside}-http.sock"}]';
    expect(JSON.stringify(named_routes)).toContain(`[${sender},{"handler":"reverse_proxy",${upstream}`);
  });
});
