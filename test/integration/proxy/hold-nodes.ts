import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { formatHold, type HoldState } from '../../../src/app/hold.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { createDiversions } from '../../../src/proxy/cutover/diversions.ts';
import { serveHoldSubrequests } from '../../../src/proxy/cutover/hold-server.ts';
import type { CaddySettings } from '../../../src/render/caddy.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { IDLE_APP_LIMITS } from '../../support/held-request-limits.ts';
import { NODE_SECRET } from '../../support/node-secret.ts';
import { requiredNodeTls } from '../../support/node-tls.ts';
import { visitAt } from './direct-client.ts';
import { type HeldApp, startHeldApp } from './held-app.ts';
import { nodeApplier } from './node-applier.ts';
import { startNode } from './support.ts';

export const HOST = 'held.example.com';
/**
 * The container name that each node's Caddy uses for the app. It contains a dot, because Go would
 * otherwise not find `NAME.` in a hosts file. Docker's DNS resolves both forms.
 */
export const CONTAINER = 'held.web-1';
export const names = ['n1', 'n2', 'n3'] as const;
export type Name = (typeof names)[number];

/**
 * How long a drain waits without any request, because connections that Caddy is closing may still
 * deliver one.
 */
const QUIET_MS = 300;

interface HoldOptions {
  seconds?: number;
  queue?: number;
  /** See `startNode`. */
  leaving?: number;
  /** The port in the app's HAPROXY, on each node. */
  tcp?: number;
  /**
   * The container name in the app's HAPROXY. `frontend` and `backend` add keys to its frontend and
   * its backend.
   */
  ct?: string;
  frontend?: object;
  backend?: (app: HeldApp) => object;
  /** Lines for the site's `reverse_proxy` block. */
  proxied?: string;
  /** Additional lines for the HTTPS site. */
  secured?: string;
  /**
   * The port of a DNS server on this machine that resolves container names. By default there is
   * none.
   */
  names?: number;
  /** The proxies in front of the nodes. */
  trusted?: readonly string[];
  /** Default: certificates come from Caddy's internal CA. */
  caddySettings?: CaddySettings;
}

/** Starts three nodes with real proxies, each with its own instance of the same app. */
export async function startHoldNodes({
  seconds = 120,
  queue = 1_000,
  leaving = 30,
  tcp = 0,
  names: dnsPort,
  trusted = [],
  caddySettings = { internalCa: true },
  ...appOptions
}: HoldOptions = {}) {
  // The apps run on this machine.
  const options = {
    publish: [2222],
    leaving,
    hosts: { [CONTAINER]: 'host-gateway' },
    trusted: () => trusted,
  };
  const nodes = {
    n1: await startNode(options),
    n2: await startNode(options),
    n3: await startNode(options),
  };
  const apps = { n1: await startHeldApp(), n2: await startHeldApp(), n3: await startHeldApp() };
  const state = await mkdtemp(join(tmpdir(), 'covey-hold-'));
  const nameserver = dnsPort ? `${apps.n1.host}:${dnsPort}` : haproxyDefaults.nameserver;
  const tlsOf = (node: Name) => requiredNodeTls(node, nodes[node].settings.state, join(state, 'ca'));
  const nodeTls = { n1: await tlsOf('n1'), n2: await tlsOf('n2'), n3: await tlsOf('n3') };
  /** Starts the proxy-related components of a peer, without any cached state. */
  const startPeer = async (node: Name, port = 0) => {
    const asides = createDiversions(nodes[node].run, IDLE_APP_LIMITS);
    const waiting = new Set<() => void>();
    const register: typeof asides.register = (id, release) => {
      waiting.add(release);
      const cancel = asides.register(id, release);
      return () => {
        waiting.delete(release);
        cancel();
      };
    };
    const questions = await serveHoldSubrequests({ ...asides, register }, { host: apps.n1.host, port });
    const hold = { seconds, queue };
    const haproxySettings = {
      ...haproxyDefaults,
      nameserver,
      hold,
      trusted,
      proof: NODE_SECRET,
      questions: `${apps.n1.host}:${questions.port}`,
    };
    return {
      ...nodeApplier(node, nodes[node], state, {
        settings: caddySettings,
        haproxySettings,
        nodeTls: nodeTls[node],
        diversions: asides,
      }),
      questions,
      waiting,
    };
  };
  const peers = { n1: await startPeer('n1'), n2: await startPeer('n2'), n3: await startPeer('n3') };
  let index = 1;
  let master: Name = 'n1';
  let recordIndex = 1;
  let hold: { value: string; modifyIndex: number } | undefined;
  let otherApps = 0;

  let { proxied = '' } = appOptions;
  // The site is the same on each node, except for the port of the app instance behind it.
  const site = (port: number) =>
    ['http', 'https']
      .map((scheme) => {
        const secured = scheme === 'https' ? (appOptions.secured ?? '') : '';
        return `${scheme}://${HOST} {\n${secured}\n\treverse_proxy ${CONTAINER}:${port} {\n${proxied}\n}\n}`;
      })
      .join('\n');
  const record = (node: Name, caddyfile: string, domains: string[], more: object = {}) =>
    JSON.stringify({
      repo_url: 'https://git.example.com/a',
      branch: 'master',
      master: node,
      ip: nodes[node].address,
      domains,
      caddyfile,
      ...more,
    });
  const haproxyOf = (node: Name) => ({
    held: {
      frontend: { mode: 'tcp', bind: [`*:${tcp}`], ...appOptions.frontend },
      backends: [
        {
          name: 'held',
          port: apps[node].port,
          peer_port: tcp,
          ct: appOptions.ct ?? apps[node].host,
          ...appOptions.backend?.(apps[node]),
        },
      ],
    },
  });
  const view = (node: Name) =>
    viewOf({
      apps: [
        {
          key: 'app/held',
          value: record(master, site(apps[node].sitePort), [HOST], {
            ct: { web: CONTAINER },
            ...(tcp > 0 && { haproxy: haproxyOf(node) }),
          }),
          modifyIndex: recordIndex,
        },
        ...Array.from({ length: otherApps }, (_, at) => ({
          key: `app/other${at}`,
          value: record('n1', `http://o${at}.example.com {\n\trespond x\n}`, [`o${at}.example.com`], {
            haproxy: {
              [`o${at}`]: {
                frontend: { mode: 'tcp', bind: [`*:${3000 + at}`] },
                backends: [{ name: `o${at}`, port: 1, peer_port: 4000 + at, ct: 'o' }],
              },
            },
          }),
          modifyIndex: 1,
        })),
      ],
      maintenance: [],
      members: names.map((name) => ({ name, address: nodes[name].address })),
      holds: hold ? [{ key: 'covey/hold/held', ...hold }] : [],
    });
  const apply = async (...order: Name[]) => {
    for (const node of order) {
      expect(await peers[node].apply(view(node), AbortSignal.timeout(60_000))).toEqual([]);
      // Until the old servers have shut down, existing connections still use the previous routes.
      await nodes[node].caddy.idle();
    }
    await pause(QUIET_MS);
  };
  return {
    nodes,
    apps,
    apply,
    /** Returns the number of requests that a node holds. */
    waiting: (node: Name) => peers[node].waiting.size,
    /**
     * Resolves once every node serves the app, also over HTTPS, for which Caddy must first issue a
     * certificate.
     */
    async serving() {
      await apply(...names);
      for (const name of names) {
        for (const scheme of ['http', 'https'] as const) {
          const status = () => visitAt(nodes[name].address, scheme, HOST).then((it) => it.status, String);
          await expect.poll(status, { timeout: 15_000 }).toBe(200);
        }
      }
    },
    /** Replaces the lines of the site's `reverse_proxy` block, starting with the next `apply`. */
    change(lines: string) {
      proxied = lines;
    },
    /**
     * Sets the hold's state and applies it on the nodes in `order`, as Consul would deliver it.
     * With `committed`, the same write makes that node the master in the record.
     */
    async hold(
      where: { node: Name; from: Name; longer?: number },
      to: HoldState,
      order: readonly Name[] = names,
      committed?: Name,
    ) {
      index += 1;
      hold = { value: formatHold({ ...where, operation: 'r', state: to }), modifyIndex: index };
      if (committed) {
        master = committed;
        recordIndex = index;
      }
      await apply(...order);
    },
    async end() {
      hold = undefined;
      await apply(...names);
      for (const node of names)
        expect((await readdir(nodes[node].run)).filter((name) => /^(hold|aside)-/.test(name))).toEqual([]);
    },
    /** Deploys another app, which reloads Caddy and HAProxy on n1. */
    async another() {
      otherApps += 1;
      await apply('n1');
    },
    /** Stops a node's peer. Returns a function that starts it again. */
    async stopPeer(node: Name) {
      const { port, close } = peers[node].questions;
      await close();
      return async () => {
        peers[node] = await startPeer(node, port);
      };
    },
    async dispose() {
      for (const node of names) {
        await peers[node].questions.close();
        await apps[node].stop();
        await nodes[node].dispose();
      }
      await rm(state, { recursive: true, force: true });
    },
  };
}

export type HoldNodes = Awaited<ReturnType<typeof startHoldNodes>>;
