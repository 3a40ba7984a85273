import { CLUSTER_NETWORK, isTenantNetwork } from '../../access/people.ts';
import { SWARM_PREFIX } from '../../app/keys.ts';
import type { AppRecord } from '../../app/record.ts';
import { followSources, lastKnownIn } from '../../cluster/follow.ts';
import { createGate } from '../../cluster/gate.ts';
import { allRefused, type Served } from '../../cluster/served.ts';
import { recordedIn, recordOf, type Sources, type View, viewOf } from '../../cluster/view.ts';
import type { Config } from '../../config/schema.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Members } from '../../consul/members.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { firstName } from '../../engine/actions/names.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { type Applier, createApplier } from '../../proxy/applier.ts';
import { askCheck } from '../../proxy/ask-check.ts';
import { type BalanceControl, haproxyBalance } from '../../proxy/balance.ts';
import { type CaddyDetour, type CaddyRequests, createCaddy } from '../../proxy/caddy/caddy.ts';
import { asidesIn } from '../../proxy/cutover/asides.ts';
import { serveQuestions } from '../../proxy/cutover/questions.ts';
import { goodPartsIn } from '../../proxy/good-parts.ts';
import { addressesOf, lookUp, serveNames } from '../../proxy/haproxy/dns.ts';
import { createHaproxy, isFailingToStart } from '../../proxy/haproxy/haproxy.ts';
import { commandSocket } from '../../proxy/haproxy/runtime.ts';
import { createRoutes, type Routes } from '../../proxy/routes.ts';
import { saveSoon } from '../../proxy/save-soon.ts';
import type { StandIn } from '../../proxy/stand-ins.ts';
import { olderLines } from './older-lines.ts';
import { caddySettings, haproxySettings, pathsOf } from './settings.ts';
import { underWayBy } from './under-way.ts';

/** The DNS server at which HAProxy resolves container names. */
const DNS_ADDRESS = { host: '127.0.0.1', port: 7753 };

/** The server that receives HAProxy's subrequests for held requests. */
const HOLD_SERVER_ADDRESS = { host: '127.0.0.1', port: 7755 };

/** The node's proxies, kept in sync with the records. */
export interface Proxies {
  /** The view that this node stored when it last ran. */
  remembered: View | undefined;
  /**
   * Returns the newest view, or the stored one. Undefined if this node has never read the records.
   */
  view(): View | undefined;
  progress: Routes['progress'];
  /** Waits for the first view from Consul. If the signal aborts first, returns the stored view. */
  waitForView(signal: AbortSignal): Promise<View | undefined>;
  check(name: string, record: AppRecord, signal: AbortSignal): Promise<void>;
  /**
   * Returns `Applier.show` for the newest view, including all rejected parts.
   * @throws CoveyError `not-found` for an unknown app
   */
  show(app: string | undefined): ReturnType<Applier['show']>;
  /** Resolves once Caddy has released its previous configuration. */
  idle(): Promise<void>;
  requests: CaddyRequests['requests'];
  balance: BalanceControl;
  standIn: StandIn;
  /** Makes the proxies reload their complete configuration. */
  reload(): void;
  detour: CaddyDetour['detour'];
  close(): Promise<void>;
}

export async function startProxies(deps: {
  config: Config;
  engine: Engine;
  /** Direct access to Consul's keys. */
  kv: Kv;
  members: Members;
  served: Served;
  logger: Logger;
  signal: AbortSignal;
  /** Receives all containers on the machine whenever one changes. */
  onContainers: (containers: readonly Container[]) => void;
  /** Receives the records that this node now uses, either from Consul or from its stored copy. */
  onSources: (sources: Sources) => void;
  /** Called when the records change, and when the proxies start serving them. */
  onRecords: (view: View | undefined) => void;
}): Promise<Proxies> {
  const { config, engine, kv, members, served, logger, signal } = deps;
  const execIn = (container: string) => (argv: readonly string[], execSignal: AbortSignal, input?: string) =>
    engine.exec(container, argv, { signal: execSignal, ...(input === undefined ? {} : { input }) });
  const paths = pathsOf(config);
  const goodParts = goodPartsIn(config.state, logger);
  const savingParts = saveSoon(goodParts.save, ({ message }) =>
    logger.error(`Cannot save the last working proxy configuration to disk: ${message}`),
  );
  const caddy = createCaddy({
    paths: { ...paths.caddy, links: { http: paths.haproxy.caddyHttp, https: paths.haproxy.caddyHttps } },
    exec: execIn(config.caddyContainer),
    trusted: config.edge.trusted,
    onLost: ({ message }) => {
      logger.error(`Reloading Caddy because it lost its configuration: ${message}`);
      routes.reapply();
    },
  });
  let currentContainers: readonly Container[] = [];
  const countInFlight = underWayBy({
    apps: () => recordedIn(view() ?? { apps: [] }).map(({ name }) => name),
    containers: () => currentContainers,
    requests: caddy.requests,
    signal,
  });
  const diversions = asidesIn(config.run, { inFlight: countInFlight, holdMs: config.cutover.hold });
  const holdServer = await serveQuestions(diversions, HOLD_SERVER_ADDRESS);
  const haproxyFailsToStart = () =>
    isFailingToStart(currentContainers.find(({ name }) => name === config.haproxyContainer));
  const applier = createApplier({
    haproxyFailsToStart,
    node: config.node,
    caddy,
    haproxy: createHaproxy({
      paths: { config: paths.config, map: paths.haproxy.domainMap, serverState: paths.haproxy.serverState },
      exec: execIn(config.haproxyContainer),
      runtime: commandSocket(paths.haproxy.socket),
      master: commandSocket(paths.master),
    }),
    settings: caddySettings(config),
    haproxySettings: haproxySettings(config),
    goodParts: { ...goodParts, save: savingParts.save },
    diversions: {
      ...diversions,
      // Leftover files divert no requests, so a failure to remove them must not block any app.
      clear: (apps) => diversions.clear(apps).catch(({ message }) => logger.warn(message)),
    },
  });
  const lastKnown = lastKnownIn(config.state, logger);
  const savingLastKnown = saveSoon(lastKnown.save, ({ message }) =>
    logger.error(`Cannot cache the records on disk: ${message}`),
  );
  const stored = await lastKnown.load();
  if (stored) deps.onSources(stored);
  const remembered = stored && viewOf(stored);
  const warnAboutLegacyConfig = olderLines(config.node, logger, signal);
  const routes = createRoutes({
    node: config.node,
    applier,
    served,
    lastKnown: { ...lastKnown, save: savingLastKnown.save },
    logger,
    signal,
    remembered,
    onChange: () => {
      // Check only the configuration that is being served, and do not make the proxies wait.
      if (routes.progress().behindSince === undefined)
        warnAboutLegacyConfig(routes.view()).catch((thrown) =>
          logger.error(`Cannot check the proxy configuration of all apps: ${asCoveyError(thrown).message}`),
        );
      deps.onRecords(routes.view());
    },
  });
  const { view } = routes;
  deps.onRecords(view());

  const firstView = Promise.withResolvers<void>();
  const gate = createGate({ kv, logger, signal }, stored);
  const following = followSources({ kv, members, logger }, signal, (received) => {
    const sources = gate(received);
    deps.onSources(sources);
    routes.update(sources);
    // Otherwise a booting node would start apps that were destroyed while it was offline.
    if (!sources.isUntold) firstView.resolve();
  });
  following.catch((thrown) =>
    logger.error(`Cannot watch the records in Consul: ${asCoveyError(thrown).message}`),
  );

  let addresses: ReadonlyMap<string, string> | undefined;
  const watching = watchContainers(
    { engine, names: [config.haproxyContainer, config.caddyContainer], logger, signal },
    (containers) => {
      const named = containers.map((each) => ({ ...each, first: firstName(each) }));
      addresses = addressesOf(named, CLUSTER_NETWORK, isTenantNetwork);
      const wasFailing = haproxyFailsToStart();
      currentContainers = containers;
      if (!wasFailing && haproxyFailsToStart()) {
        const hint = `Run \`docker logs --tail 20 ${config.haproxyContainer}\` to see the cause.`;
        logger.error({ hint }, "HAProxy does not start. Retrying without the apps' HAPROXY sections.");
        routes.reapply();
      }
      routes.containers(containers);
      deps.onContainers(containers);
    },
    () => routes.reapply(),
  );
  const dnsServer = await serveNames(DNS_ADDRESS, (name) => lookUp(name, addresses, view()));

  const current = (): View => {
    const now = view();
    if (now) return now;
    throw new CoveyError('unavailable', 'This node has not read the records from Consul yet.', {
      hint: 'Try again when Consul is reachable. Check it with `docker exec covey-consul consul members`.',
    });
  };

  return {
    remembered,
    view,
    progress: routes.progress,
    reload: routes.reapply,
    detour: caddy.detour,
    waitForView: async (until) => {
      const aborted = Promise.withResolvers<void>();
      until.addEventListener('abort', () => aborted.resolve(), { once: true });
      await Promise.race([firstView.promise, aborted.promise]);
      return view();
    },
    check: async (name, record, checkSignal) => {
      await applier.check(name, record, current(), checkSignal);
    },
    show: async (app) => {
      const now = current();
      if (app !== undefined) assertThere(app, now);
      const shown = await applier.show(now, app);
      return { ...shown, refused: allRefused(now, shown.refused, served.quarantines(), app) };
    },
    idle: () => caddy.idle(),
    requests: caddy.requests,
    standIn: routes.standIn,
    balance: {
      set: routes.balance,
      isServing: async (app, scheme, until) => {
        const record = recordOf(view(), app);
        const balance = record && haproxyBalance(record);
        // For a service without a site, HAProxy checks the service directly.
        if (balance === undefined) return record?.balanced?.hosts.length === 0;
        return askCheck(paths.haproxy.caddyHttp, app, { checks: balance.checks, scheme }, until);
      },
    },
    close: async () => {
      await Promise.allSettled([following, watching]);
      await dnsServer.close();
      await holdServer.close();
      await routes.idle();
      await caddy.idle();
      await savingParts.flush();
      await savingLastKnown.flush();
    },
  };
}

/** Throws `not-found` if the view has no such app or swarm key. Exported for its test. */
export function assertThere(app: string, { apps, swarm = [] }: View): void {
  if (apps.some(({ name }) => name === app)) return;
  if (swarm.some(({ key }) => `${SWARM_PREFIX}${key}` === app)) return;
  if (app.startsWith(SWARM_PREFIX)) throw new CoveyError('not-found', `There is no key ${app} in Consul.`);
  throw new CoveyError('not-found', `There is no app ${app}.`, {
    hint: 'Run `covey apps` to list the apps.',
  });
}

/** Reports all containers whenever one changes, and reports each restart of a proxy. */
async function watchContainers(
  deps: { engine: Engine; names: readonly string[]; logger: Logger; signal: AbortSignal },
  onContainers: (containers: readonly Container[]) => void,
  onProxyStart: () => void,
): Promise<void> {
  const { engine, names, logger, signal } = deps;
  const started = new Map<string, number>();
  try {
    const onError = (error: CoveyError) => logger.warn(`Cannot watch Docker events: ${error.message}`);
    for await (const containers of engine.watchContainers({ signal, onError })) {
      onContainers(containers);
      for (const container of containers.filter(
        ({ name, state }) => names.includes(name) && state === 'running',
      )) {
        const at = container.startedAt.getTime();
        const before = started.get(container.name);
        started.set(container.name, at);
        if (before !== undefined && before !== at) onProxyStart();
      }
    }
  } catch (thrown) {
    if (!signal.aborted) logger.error(`Stopped watching the containers: ${asCoveyError(thrown).message}`);
  }
}
