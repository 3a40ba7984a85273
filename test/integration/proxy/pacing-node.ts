import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { createServedRoutes } from '../../../src/cluster/served.ts';
import type { ViewSources } from '../../../src/cluster/view.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createApplier } from '../../../src/proxy/applier.ts';
import { createGoodPartsStore } from '../../../src/proxy/good-parts.ts';
import type { ReloadThrottle } from '../../../src/proxy/reload-throttle.ts';
import { createProxyRoutes } from '../../../src/proxy/routes.ts';
import { type HaproxySettings, haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { host, recordOnFirstNode } from '../../support/records.ts';
import { echoUpstream, streamUpstream } from './streams.ts';
import { startNode } from './support.ts';

export const signal = AbortSignal.timeout(900_000);
const logger = createLogger({ level: 'silent' });
/** The HAPROXY port of the app `other`. */
export const PORT = 2222;
export const domainsMap = '/var/lib/covey/haproxy/domains.map';

/** Starts a node whose routes follow the records that the test writes. */
export async function setUp({
  pace,
  linger = haproxyDefaults.linger,
}: {
  pace: { haproxy: ReloadThrottle; caddy: ReloadThrottle };
  linger?: HaproxySettings['linger'];
}) {
  const node = await startNode({ publish: [PORT], pace });
  // Docker's bridge has an address only once a container is attached.
  const [http, tcp] = [await streamUpstream(), await echoUpstream()];
  const state = await mkdtemp(join(tmpdir(), 'covey-pacing-'));
  const shutdown = new AbortController();
  onTestFinished(async () => {
    shutdown.abort();
    http.close();
    tcp.close();
    await node.dispose();
    await rm(state, { recursive: true });
  });
  const served = createServedRoutes();
  const routes = createProxyRoutes({
    node: 'n1',
    applier: createApplier({
      node: 'n1',
      caddy: node.caddy,
      haproxy: node.haproxy,
      settings: { internalCa: true },
      haproxySettings: { ...haproxyDefaults, linger },
      goodParts: createGoodPartsStore(state, logger),
    }),
    served,
    lastKnown: { load: async () => undefined, save: async () => undefined },
    logger,
    signal: shutdown.signal,
  });

  const records = new Map<string, { value: string; modifyIndex: number }>();
  const maintenance = new Set<string>();
  const members = [
    { name: 'n1', address: '192.0.2.7' },
    { name: 'n2', address: '192.0.2.8' },
  ];
  let index = 0;
  const put = (name: string, more: object = {}) => {
    index += 1;
    const record = {
      ...recordOnFirstNode(name),
      caddyfile: site(name),
      ...more,
    };
    records.set(name, { value: JSON.stringify(record), modifyIndex: index });
  };
  const site = (name: string, ...hosts: string[]) => {
    const addresses = [host(name), ...hosts].flatMap((one) => [`http://${one}`, `https://${one}`]);
    return `${addresses.join(', ')} {\n\treverse_proxy ${http.address}\n}`;
  };
  const sources = (): ViewSources => ({
    apps: [...records].map(([name, { value, modifyIndex }]) => ({ key: `app/${name}`, value, modifyIndex })),
    maintenance: [...maintenance].map((name) => `maintenance/${name}`),
    members: [...members],
  });
  /** Applies the current records, and waits until the node serves them. */
  const follow = async () => {
    // Rewrite a marker record. Its new generation shows when the view is live, even if only a
    // maintenance key or a member has changed.
    put('mark', { domains: [], urls: '', caddyfile: '' });
    routes.update(sources());
    expect(await served.await('mark', index, signal)).toBe('');
  };
  /** Returns the HAPROXY definition of an app port that leads to the echo server. */
  const port = (number: number) => {
    const [ct, upstreamPort] = tcp.address.split(':');
    const backend = { name: `raw-${number}`, ct, port: Number(upstreamPort), peer_port: number };
    return { [`raw-${number}`]: { frontend: { mode: 'tcp', bind: [`*:${number}`] }, backends: [backend] } };
  };
  return { node, http, routes, served, put, maintenance, members, sources, follow, port, site, records };
}

/** Returns a pace that never delays a reload. */
export const noPacing = (): ReloadThrottle => ({
  waitForTurn: async () => undefined,
  pause: () => undefined,
});
