import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type CaddyfileSections, createCaddyfileAdapter } from '../../../src/proxy/caddy/adapter.ts';
import { assertCaddyAccepted, callCaddyAdmin } from '../../../src/proxy/caddy/admin.ts';
import { parseAdaptResponse } from '../../../src/proxy/caddy/config.ts';
import type { CaddyConfig } from '../../../src/proxy/caddy/config-schema.ts';
import { type CaddySettings, renderCaddySections } from '../../../src/render/caddy.ts';
import { type Node, startNode } from './support.ts';

let node: Node;
beforeAll(async () => {
  node = await startNode();
});
afterAll(() => node.dispose());

/** The number of apps in each Caddyfile that Caddy has adapted. */
let adaptedApps: number[] = [];
const adaptInCaddy = async (text: string): Promise<CaddyConfig> => {
  adaptedApps.push(text.split('\n# app ').length - 1);
  const sent = { type: 'text/caddyfile', text };
  const response = await callCaddyAdmin(
    `${node.run}/caddy-admin.sock`,
    '/adapt',
    AbortSignal.timeout(20_000),
    sent,
  );
  assertCaddyAccepted(response);
  return parseAdaptResponse(response);
};

const settingsVariants: Record<string, CaddySettings> = {
  "Caddy's own CA": { internalCa: true },
  ACME: { internalCa: false },
  'an ACME CA of the cluster': { internalCa: false, acme: { email: 'a@b.test', ca: 'https://ca.test/dir' } },
};

/**
 * Variants of an app's CADDYFILE: plain sites, and sites that also affect Caddy's global
 * configuration.
 */
const sites: readonly ((host: string) => string)[] = [
  (host) => `http://${host}, https://${host}, https://www.${host} {\n reverse_proxy web:80\n}`,
  (host) => `https://${host} {\n handle /a {\n  respond a\n }\n handle {\n  reverse_proxy web:80\n }\n}`,
  (host) =>
    `http://${host} {\n redir https://${host}\n}\nhttps://${host} {\n respond x\n handle_errors {\n  respond y\n }\n}`,
  (host) => `https://${host} {\n tls me@${host}\n respond x\n}`,
  (host) => `https://${host} {\n log {\n  output file /tmp/x\n }\n respond x\n}`,
  (host) => `https://${host} {\n tls {\n  protocols tls1.3\n }\n respond x\n}`,
  (host) => `https://${host} {\n tls /srv/a.pem /srv/a.key\n respond x\n}`,
];

const piecesOf = (apps: ReadonlyMap<number, number>, settings: CaddySettings): CaddyfileSections =>
  renderCaddySections({
    node: 'n1',
    settings,
    apps: [...apps].map(([number, kind]) => {
      // The eighth app claims one of the first app's hosts.
      const host = number === 7 ? 'www.host0.test' : `host${number}.test`;
      return { name: `app${number}`, master: 'n1', maintenance: false, caddyfile: sites[kind]?.(host) ?? '' };
    }),
  });

/**
 * Normalizes a configuration by removing the differences that have no effect:
 * - the order of hosts, and of the sites of different hosts
 * - the numbers of servers and groups
 * - the form of the redirect, which is shorter if its server has no site
 * - certificate policies that only list hosts to which the default policy applies
 */
function normalize(config: CaddyConfig): unknown {
  const unordered = new Set(['sites', 'failed', 'skip', 'skip_hosts', 'subjects', 'policies']);
  const text = JSON.stringify(config, (key, value) => (key === 'group' ? 'group' : value));
  const parsed: CaddyConfig = JSON.parse(text);
  const servers = Object.values(parsed.apps?.http?.servers ?? {}).map(({ routes, errors, ...server }) => {
    const sites = routes.filter((route) => JSON.stringify(route).includes('"host":'));
    const others = routes.length - sites.length;
    return [
      server.listen.join(),
      { ...server, sites, others, ...(errors ? { failed: Object(errors).routes } : {}) },
    ];
  });
  const all = { ...parsed, apps: { ...parsed.apps, http: Object.fromEntries(servers) } };
  return JSON.parse(JSON.stringify(all), (key, value) =>
    unordered.has(key)
      ? value
          .map(canonical)
          .filter((each: string) => !/^{"subjects":[^}]*}$/.test(each))
          .toSorted()
      : value,
  );
}

/** Serializes a value with sorted keys, so that equal values produce the same text. */
const canonical = (value: unknown): string =>
  JSON.stringify(value, (_, each) =>
    typeof each === 'object' && each !== null && !Array.isArray(each)
      ? Object.fromEntries(Object.entries(each).toSorted(([a], [b]) => (a < b ? -1 : 1)))
      : each,
  );

it.each(Object.entries(settingsVariants))(
  'any sequence of incremental changes matches adapting the full Caddyfile, with %s',
  async (_, settings) => {
    const change = fc.record({ app: fc.nat(7), kind: fc.integer({ min: -1, max: sites.length - 1 }) });
    await fc.assert(
      fc.property(
        fc.array(fc.array(change, { minLength: 1, maxLength: 3 }), { maxLength: 8 }),
        async (steps) => {
          const { adapt } = createCaddyfileAdapter(adaptInCaddy);
          const apps = new Map<number, number>();
          for (const changes of steps) {
            for (const { app, kind } of changes) kind < 0 ? apps.delete(app) : apps.set(app, kind);
            const pieces = piecesOf(apps, settings);
            const [incremental, full] = await Promise.allSettled([
              adapt(pieces),
              adaptInCaddy(pieces.join('\n')),
            ]);
            expect(incremental.status).toBe(full.status);
            if (incremental.status === 'fulfilled' && full.status === 'fulfilled')
              expect(normalize(incremental.value)).toEqual(normalize(full.value));
          }
        },
      ),
      { numRuns: 40 },
    );
  },
);

it('has Caddy adapt only the sections that changed', async () => {
  const { adapt } = createCaddyfileAdapter(adaptInCaddy);
  const apps = new Map([0, 1, 2, 3].map((app) => [app, 0]));
  await adapt(piecesOf(apps, { internalCa: true }));
  adaptedApps = [];
  await adapt(piecesOf(apps.set(2, 1).set(4, 2), { internalCa: true }));
  expect(adaptedApps).toEqual([1, 1, 1]);
});
