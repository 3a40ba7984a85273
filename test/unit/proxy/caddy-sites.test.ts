import { expect, it } from 'vitest';
import type { CaddyConfig } from '../../../src/proxy/caddy/config-schema.ts';
import { addCaddySites, extractCaddySites, removeCaddySites } from '../../../src/proxy/caddy/sites.ts';

/** Returns the adapted configuration of these sites, with one server per scheme. */
function config(...sites: (readonly ['http' | 'https', string])[]): CaddyConfig {
  const server = (scheme: string) => ({
    listen: [`unix//run/covey/caddy-${scheme}.sock`],
    routes: sites
      .filter(([by]) => by === scheme)
      .map(([, host]) => ({ match: [{ host: [host] }], handle: [], terminal: true })),
  });
  return { apps: { http: { servers: { srv0: server('http'), srv1: server('https') } } } };
}

it('removes only the sites of the given app', () => {
  const [own, others] = [['https', 'b.test'] as const, ['http', 'a.test'] as const];
  const sites = extractCaddySites(config(own), config());
  const third = ['https', 'c.test'] as const;
  expect(sites && removeCaddySites(config(others, own, third), sites)).toEqual(config(others, third));
});

it('returns undefined if a server would lose its last site or get its first', () => {
  const own = ['https', 'b.test'] as const;
  const sites = extractCaddySites(config(own), config());
  expect(sites && removeCaddySites(config(['http', 'a.test'], own), sites)).toBeUndefined();
  expect(sites && addCaddySites(config(['http', 'a.test']), sites)).toBeUndefined();
});

it('returns undefined if another app serves the same host over HTTP', () => {
  const own = ['https', 'a.test'] as const;
  const sites = extractCaddySites(config(own), config());
  expect(sites?.servers).toHaveLength(1);
  expect(sites && removeCaddySites(config(['http', 'a.test'], own), sites)).toBeUndefined();
});
