import { parseRecord } from '../../src/app/record.ts';
import { buildCaddyApp } from '../../src/proxy/app-parts.ts';
import {
  type CaddyfileSections,
  createCaddyfileAdapter,
  joinCaddyfile,
} from '../../src/proxy/caddy/adapter.ts';
import { assertCaddyAccepted, callCaddyAdmin } from '../../src/proxy/caddy/admin.ts';
import { parseAdaptResponse, prepareCaddyConfig } from '../../src/proxy/caddy/config.ts';
import type { CaddyConfig } from '../../src/proxy/caddy/config-schema.ts';
import { serializeCaddyConfig } from '../../src/proxy/caddy/json.ts';
import { type CaddySettings, renderCaddySections } from '../../src/render/caddy.ts';
import { controlsOf, type NodeProxies } from './containers.ts';
import { cpuOfContainer } from './process.ts';
import { hostOf, makeApps, recordOf, SELF } from './records.ts';

export const forms = [
  'each site by itself',
  'what sites do is shared',
  'only what changed is read',
  'one path',
] as const;
export type Form = (typeof forms)[number];

/**
 * Caddy's CPU time for one change, in seconds: to adapt the Caddyfile (`read`) and to load the
 * result (`load`).
 */
export interface LoadCost {
  read: number;
  load: number;
}

/**
 * Repeatedly adds a domain to one of `apps` apps, and sends the change to Caddy in each of these
 * forms:
 * - the adapter's output for the full Caddyfile
 * - the same, with identical handlers shared between sites
 * - the peer's method, which adapts only the parts that changed
 * - a single value, changed through the admin API
 */
export async function measureLoads(
  proxies: NodeProxies,
  { apps, rounds }: { apps: number; rounds: number },
  signal: AbortSignal,
): Promise<Record<Form, LoadCost[]>> {
  const { settings } = controlsOf(proxies);
  const { admin, https } = settings.paths;
  const run = `${proxies.directory}/run`;
  const read = async (text: string): Promise<CaddyConfig> => {
    const response = await callCaddyAdmin(admin, '/adapt', signal, { type: 'text/caddyfile', text });
    assertCaddyAccepted(response);
    return parseAdaptResponse(response);
  };
  let slot = Date.now();
  const withNextSlot = (config: CaddyConfig) =>
    prepareCaddyConfig(config, {
      slot: `${++slot}`,
      delay: 50,
      https,
      asides: { run, pages: settings.paths.pages },
    });
  const send = async (path: string, text: string) =>
    assertCaddyAccepted(await callCaddyAdmin(admin, path, signal, { type: 'application/json', text }));
  const { adapt } = createCaddyfileAdapter(read);
  const preparers: Record<Form, (pieces: CaddyfileSections) => Promise<() => Promise<void>>> = {
    'each site by itself': async (pieces) => {
      const text = JSON.stringify(withNextSlot(await read(joinCaddyfile(pieces))));
      return () => send('/load', text);
    },
    'what sites do is shared': async (pieces) => {
      const text = serializeCaddyConfig(withNextSlot(await read(joinCaddyfile(pieces))));
      return () => send('/load', text);
    },
    'only what changed is read': async (pieces) => {
      const text = serializeCaddyConfig(withNextSlot(await adapt(pieces)));
      return () => send('/load', text);
    },
    'one path': async () => () => send('/config/apps/http/servers/srv0/routes/0/group', `"${++slot}"`),
  };
  const results: Record<Form, LoadCost[]> = {
    'each site by itself': [],
    'what sites do is shared': [],
    'only what changed is read': [],
    'one path': [],
  };
  const cpu = () => cpuOfContainer(proxies.names.caddy);
  // The first round issues certificates and is not recorded.
  for (let round = 0; round <= rounds; round++) {
    for (const form of forms) {
      const pieces = piecesOf(apps, round, settings);
      const before = await cpu();
      const load = await preparers[form](pieces);
      const between = await cpu();
      await load();
      if (round > 0) results[form].push({ read: between - before, load: (await cpu()) - between });
    }
  }
  return results;
}

/**
 * Returns the Caddyfile of the measured node for the apps of `makeApps`. The first app gets a
 * domain that is unique to `round`.
 */
function piecesOf(count: number, round: number, settings: CaddySettings): CaddyfileSections {
  const addresses = { nodes: { [SELF]: '127.0.0.1' }, upstream: '127.0.0.1:8080' };
  const apps = makeApps(count, ['node2']).filter(({ master }) => master === SELF);
  const own = apps.map((app, index) => {
    const extraDomains = index === 0 ? [`v${round}.${hostOf(app)}`] : [];
    return buildCaddyApp(
      app.name,
      parseRecord(app.name, recordOf({ ...app, extraDomains }, addresses)),
      false,
      SELF,
    );
  });
  return renderCaddySections({ node: SELF, apps: own, settings });
}
