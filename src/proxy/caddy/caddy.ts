import { basename, dirname } from 'node:path';
import { asCoveyError, type CoveyError } from '../../lib/errors.ts';
import { timeoutSignal } from '../../lib/timeout.ts';
import { defaultCaddyPaths } from '../../render/caddy.ts';
import { restoreBraces } from '../../render/caddyfile/braces.ts';
import type { BlockedNetworks } from '../../render/traffic.ts';
import { awaitBoth } from '../await-both.ts';
import type { OrderGate } from '../certificates/order-gate.ts';
import type { WildcardCertificateLoader } from '../certificates/wildcards.ts';
import type { KeyPair } from '../certificates/x509.ts';
import type { ProxyExec } from '../exec.ts';
import { createReloadThrottle, type ReloadThrottle } from '../reload-throttle.ts';
import { type CaddyfileSections, createCaddyfileAdapter } from './adapter.ts';
import { assertCaddyAccepted, callCaddyAdmin, parseCaddyError, rejectedByCaddy } from './admin.ts';
import {
  CADDY_LISTEN_PATHS,
  caddyListenAddresses,
  IDLE_LIMITS_PROBE,
  parseAdaptResponse,
  parseListenSlot,
  prepareCaddyConfig,
} from './config.ts';
import type { CaddyConfig } from './config-schema.ts';
import { resolveHostUpstreams } from './host-network.ts';
import { closeIdleConnections } from './idle-connections.ts';
import { serializeCaddyConfig } from './json.ts';
import { withManagedCertificates } from './managed.ts';
import { createOffloadCertificate } from './offloaded.ts';
import { CADDY_UPSTREAMS_PATH, parseUpstreamRequests, type UpstreamRequests } from './requests.ts';
import {
  type CaddySocketPaths,
  caddyNotListening,
  createCaddySockets,
  newSocketSlot,
  type SocketSlot,
} from './sockets.ts';
import { wildcardsAcceptingCertificates, withLoadedCertificates } from './wildcards.ts';

/** For comparison, Caddy loads a configuration with 2,000 sites in half a second. */
const LOAD_TIMEOUT_MS = 30_000;

/**
 * The pause after each load, as a multiple of the load's duration and with an upper limit. It
 * leaves Caddy time to serve requests.
 */
const LOAD_PAUSE = { factor: 4, maxMs: 1_000 };

/**
 * How long the servers of the previous configuration stay up. They respond to requests that have
 * just arrived and signal clients to open a new connection.
 */
const SHUTDOWN_DELAY_MS = 500;

/** Controls the node's Caddy through its admin API. */
export interface CaddyControl {
  /**
   * Loads the Caddyfile atomically and keeps open connections. Waits first if the last load was
   * very recent. A load that has started is not aborted.
   * @param caddyfile the full text or, for many apps, its sections
   * @param outdated aborts that wait when a newer configuration exists. Default: `signal`
   * @throws CoveyError `invalid` with Caddy's error message if Caddy rejects the file,
   * `unavailable` if it does not respond, `cancelled` if the load became outdated
   */
  load(caddyfile: string | CaddyfileSections, signal: AbortSignal, outdated?: AbortSignal): Promise<void>;
  /**
   * Validates the Caddyfile with all its modules, without changing the live configuration.
   * @throws CoveyError the same errors as `load`
   */
  validate(caddyfile: string, signal: AbortSignal): Promise<void>;
  /** Resolves once the servers of the previous configuration have shut down. */
  idle(): Promise<void>;
}

/** Makes temporary configuration changes that a Caddyfile cannot express. */
export interface CaddyDetour {
  /**
   * Loads temporary configurations and then restores the live one, even if `work` fails. No other
   * load runs in between. Does nothing and returns false if this peer has not loaded a
   * configuration yet.
   * @param work receives the live configuration, and a function that loads another one and resolves
   * once the previous servers have shut down
   * @throws CoveyError the errors of `load` and of `work`
   */
  detour(
    work: (live: CaddyConfig, loadTemporary: (to: CaddyConfig) => Promise<void>) => Promise<void>,
  ): Promise<boolean>;
}

/** Gives access to the traffic between Caddy and its upstreams. */
export interface CaddyRequests {
  /**
   * Returns the in-flight requests, including those of previous configurations.
   * @throws CoveyError `unavailable` if Caddy does not respond
   */
  requests(signal: AbortSignal): Promise<UpstreamRequests[]>;
  /**
   * Closes the idle connections to these hosts, without a reload.
   * @throws CoveyError `unavailable` if Caddy does not respond
   */
  closeIdle(hosts: readonly string[], signal: AbortSignal): Promise<void>;
}

export interface CaddyDeps {
  /**
   * The admin socket, the sockets that HAProxy connects to, and the directory of the maintenance
   * page as Caddy sees it.
   */
  paths: { admin: string; pages?: string } & CaddySocketPaths;
  exec: ProxyExec;
  pace?: ReloadThrottle;
  /** Returns the addresses and networks whose `X-Forwarded-…` headers are trusted. Default: none. */
  trusted?: () => readonly string[];
  /** Returns the clients that the cluster blocks. Default: none. */
  blocked?: () => readonly BlockedNetworks[];
  /** Returns the node's IPv4 address on Caddy's network. Default: none. */
  findNodeAddress?: () => Promise<string | undefined>;
  /** Default: no wildcard certificates. */
  loadWildcardCertificates?: WildcardCertificateLoader['load'];
  /** Default: Caddy orders all missing certificates after each load. */
  orders?: Pick<OrderGate, 'restrict' | 'previewWildcards'> | undefined;
  /** Overrides `SHUTDOWN_DELAY_MS` in tests. */
  leaving?: number;
  /**
   * Called if a load fails after its servers went live. Caddy is then back at the previous
   * configuration.
   */
  onLost?: (error: CoveyError) => void;
}

export function createCaddy({
  paths,
  exec,
  pace = createReloadThrottle(),
  trusted = () => [],
  blocked = () => [],
  findNodeAddress = async () => undefined,
  loadWildcardCertificates = async () => [],
  orders,
  leaving: shutdownDelayMs = SHUTDOWN_DELAY_MS,
  onLost = () => undefined,
}: CaddyDeps): CaddyControl & CaddyDetour & CaddyRequests {
  const sockets = createCaddySockets(paths);
  const { https, seen: containerDirectory = dirname(https), pages = defaultCaddyPaths.pages } = paths;
  /** Resolves once the servers that the last load replaced have shut down. */
  let oldServersClosed: Promise<void> = Promise.resolve();
  let live: CaddyConfig | undefined;
  /** The configuration that Caddy serves, as `prepareCaddyConfig` returned it. */
  let served: CaddyConfig = {};
  /** The tail of the queue that serializes loads. */
  let queue: Promise<unknown> = Promise.resolve();
  const serialize = <T>(work: () => Promise<T>): Promise<T> => {
    const done = queue.then(work);
    queue = done.catch(() => undefined); // the caller receives the error through `done`
    return done;
  };

  let offloadCertificate: KeyPair | undefined;
  const loadOffloadCertificate = async () => {
    offloadCertificate ??= await createOffloadCertificate();
    return offloadCertificate;
  };

  const callAdapt = async (caddyfile: string) => {
    const text = { type: 'text/caddyfile', text: caddyfile };
    const response = await callCaddyAdmin(paths.admin, '/adapt', timeoutSignal(LOAD_TIMEOUT_MS), text);
    return { ...response, body: restoreBraces(response.body) };
  };

  const adapter = createCaddyfileAdapter(async (caddyfile) => {
    // If a Caddyfile causes a warning, as our indentation does, `/load` returns 200 even if it
    // cannot start it. `/load` reports failures correctly for JSON, so adapt the file first.
    const adapted = await callAdapt(caddyfile);
    assertCaddyAccepted(adapted);
    return parseAdaptResponse(adapted);
  });

  const runningSlot = async (signal: AbortSignal) => {
    for (const path of CADDY_LISTEN_PATHS) {
      const slot = parseListenSlot(await callCaddyAdmin(paths.admin, path, signal));
      if (slot !== undefined) return slot;
    }
    return undefined;
  };

  const removeStaleSockets = async () => {
    const running = await runningSlot(timeoutSignal(LOAD_TIMEOUT_MS));
    // Caddy may have restarted with an older configuration than the one that it last served.
    if (running) sockets.switchTo(running);
    // Until Caddy opens the next slot, all sockets except the running ones are stale.
    if (running) await sockets.clear([running]);
  };

  /** Runs the steps before a load that do not depend on the new configuration. */
  const prepare = async (): Promise<{ hasIdleLimits: boolean }> => {
    // Detect the idle limits each time, because the container may now run another Caddy version.
    const [, { status }] = await awaitBoth(removeStaleSockets(), callAdapt(IDLE_LIMITS_PROBE));
    return { hasIdleLimits: status === 200 };
  };

  /** Adds the wildcard certificates, and decides for which hosts Caddy obtains its own. */
  const withCertificates = async (config: CaddyConfig, desired: CaddyConfig): Promise<CaddyConfig> => {
    const tlsServers = Object.entries(desired.apps?.http?.servers ?? {})
      .filter(([, { listen }]) => listen.some((address) => address.includes(basename(https))))
      .map(([name]) => name);
    const managed = withManagedCertificates(config);
    const restricted = (await orders?.restrict(managed, { tlsServers, run: containerDirectory })) ?? managed;
    const wildcards = [...wildcardsAcceptingCertificates(desired), ...(orders?.previewWildcards() ?? [])];
    return withLoadedCertificates(restricted, await loadWildcardCertificates(wildcards));
  };

  /** Resolves once new connections reach the servers that are being loaded. Errors: those of `load`. */
  const switchSockets = async (slot: SocketSlot, addresses: readonly string[], load: Promise<void>) => {
    const responded = new AbortController();
    const stopWaiting = () => responded.abort();
    load.then(stopWaiting, stopWaiting);
    try {
      // Caddy responds only after the old servers have shut down. The new ones serve much earlier.
      if (addresses.length > 0) return await sockets.switchWhenOpen(slot, addresses, responded.signal);
    } catch {
      // The lines below make the same switch later, and report why it is impossible.
    }
    await load;
    if (!(await sockets.areOpen(addresses))) throw caddyNotListening();
    sockets.switchTo(slot);
  };

  const send = async (desired: CaddyConfig, prepared: ReturnType<typeof prepare>) => {
    const { hasIdleLimits } = await prepared;
    const trustedProxies = trusted();
    const signal = timeoutSignal(LOAD_TIMEOUT_MS);
    const slot = newSocketSlot();
    const asides = { run: containerDirectory, pages };
    const config = prepareCaddyConfig(await resolveHostUpstreams(desired, findNodeAddress), {
      slot,
      delay: shutdownDelayMs,
      https,
      asides,
      hasIdleLimits,
      trusted: trustedProxies,
      blocked: blocked(),
    });
    const addresses = caddyListenAddresses(config);
    const offloadCertificates = trustedProxies.length > 0 ? [await loadOffloadCertificate()] : [];
    const complete = withLoadedCertificates(await withCertificates(config, desired), offloadCertificates);
    const payload = { type: 'application/json', text: serializeCaddyConfig(complete) };
    const loadResponse = callCaddyAdmin(paths.admin, '/load', signal, payload).then(assertCaddyAccepted);
    await switchSockets(slot, addresses, loadResponse);
    served = config;
    oldServersClosed = loadResponse.catch((thrown) => onLost(asCoveyError(thrown)));
  };

  return {
    validate: async (caddyfile, signal) => {
      const { exitCode, stdout, stderr } = await exec(
        ['caddy', 'validate', '--adapter', 'caddyfile', '--config', '-'],
        signal,
        caddyfile,
      );
      if (exitCode === 0) return;
      throw rejectedByCaddy(restoreBraces(parseCaddyError(`${stdout}\n${stderr}`)));
    },
    load: (caddyfile, signal, outdated = signal) =>
      serialize(async () => {
        await oldServersClosed;
        await pace.waitForTurn(outdated);
        signal.throwIfAborted();
        const startedAt = performance.now();
        const sections: CaddyfileSections = typeof caddyfile === 'string' ? [caddyfile] : caddyfile;
        const prepared = prepare();
        const preparationDone = prepared.catch(() => undefined); // `send` throws the error
        const [desired] = await awaitBoth(adapter.adapt(sections), preparationDone);
        await send(desired, prepared).catch((thrown) => {
          adapter.forget();
          throw thrown;
        });
        live = desired;
        // Pause only after a success. A rejected load is followed by one without the faulty part,
        // which must not be delayed.
        pace.pause(Math.min(LOAD_PAUSE.factor * (performance.now() - startedAt), LOAD_PAUSE.maxMs));
      }),
    detour: (work) =>
      serialize(async () => {
        const original = live;
        if (original === undefined) return false;
        let needsRestore = false;
        const loadTemporary = async (to: CaddyConfig) => {
          await oldServersClosed;
          await send(to, prepare());
          await oldServersClosed;
        };
        try {
          await work(original, async (to) => {
            needsRestore = true;
            await loadTemporary(to);
          });
        } finally {
          if (needsRestore) await loadTemporary(original);
        }
        return true;
      }),
    idle: () => oldServersClosed,
    closeIdle: (hosts, signal) => closeIdleConnections(served, { hosts, paths }, signal),
    requests: async (signal) =>
      parseUpstreamRequests(await callCaddyAdmin(paths.admin, CADDY_UPSTREAMS_PATH, signal)),
  };
}
