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

/** Where HAProxy asks for the names of containers. */
const NAMES = { host: '127.0.0.1', port: 7753 };

/** Where it asks for requests that wait. */
const QUESTIONS = { host: '127.0.0.1', port: 7755 };

/** The node's proxies, kept in step with the records. */
export interface Proxies {
  /** What this node knew when it last ran. */
  remembered: View | undefined;
  /**
   * The newest view, or the last known one from disk; undefined on a node that has never seen the
   * records.
   */
  view(): View | undefined;
  progress: Routes['progress'];
  /** The first view from Consul; when the signal ends the waiting, the last known one. */
  known(signal: AbortSignal): Promise<View | undefined>;
  check(name: string, record: AppRecord, signal: AbortSignal): Promise<void>;
  /**
   * As `Applier.show` of the newest view, with all that was refused. @throws CoveyError `not-found`
   * for an unknown app
   */
  show(app: string | undefined): ReturnType<Applier['show']>;
  /** Resolves once Caddy lets go of the configuration before. */
  idle(): Promise<void>;
  requests: CaddyRequests['requests'];
  balance: BalanceControl;
  standIn: StandIn;
  /** Has the proxies load everything anew. */
  reload(): void;
  detour: CaddyDetour['detour'];
  close(): Promise<void>;
}

export async function startProxies(deps: {
  config: Config;
  engine: Engine;
  /** As Consul has it. */
  kv: Kv;
  members: Members;
  served: Served;
  logger: Logger;
  signal: AbortSignal;
  /** All containers of the machine, when one has changed. */
  onContainers: (containers: readonly Container[]) => void;
  /** The records that this node goes by from now on, as Consul has them or had. */
  onSources: (sources: Sources) => void;
  /** There are other records, or they are served now. */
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
      routes.again();
    },
  });
  let present: readonly Container[] = [];
  const underWay = underWayBy({
    apps: () => recordedIn(view() ?? { apps: [] }).map(({ name }) => name),
    containers: () => present,
    requests: caddy.requests,
    signal,
  });
  const asides = asidesIn(config.run, { underWay, hold: config.cutover.hold });
  const questions = await serveQuestions(asides, QUESTIONS);
  const haproxyFailsToStart = () =>
    isFailingToStart(present.find(({ name }) => name === config.haproxyContainer));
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
    asides: {
      ...asides,
      // What is left there leads nobody anywhere: no app has to wait for its end.
      clear: (apps) => asides.clear(apps).catch(({ message }) => logger.warn(message)),
    },
  });
  const lastKnown = lastKnownIn(config.state, logger);
  const savingKnown = saveSoon(lastKnown.save, ({ message }) =>
    logger.error(`Cannot cache the records on disk: ${message}`),
  );
  const stored = await lastKnown.load();
  if (stored) deps.onSources(stored);
  const remembered = stored && viewOf(stored);
  const tellOlder = olderLines(config.node, logger, signal);
  const routes = createRoutes({
    node: config.node,
    applier,
    served,
    lastKnown: { ...lastKnown, save: savingKnown.save },
    logger,
    signal,
    remembered,
    onChange: () => {
      // It tells of what is served, and the proxies do not wait for it.
      if (routes.progress().behindSince === undefined)
        tellOlder(routes.view()).catch((thrown) =>
          logger.error(`Cannot check the proxy configuration of all apps: ${asCoveyError(thrown).message}`),
        );
      deps.onRecords(routes.view());
    },
  });
  const { view } = routes;
  deps.onRecords(view());

  const first = Promise.withResolvers<void>();
  const gate = createGate({ kv, logger, signal }, stored);
  const following = followSources({ kv, members, logger }, signal, (said) => {
    const sources = gate(said);
    deps.onSources(sources);
    routes.update(sources);
    // Else a node that comes up would start what was destroyed while it was away.
    if (!sources.isUntold) first.resolve();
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
      present = containers;
      if (!wasFailing && haproxyFailsToStart()) {
        const hint = `Run \`docker logs --tail 20 ${config.haproxyContainer}\` to see the cause.`;
        logger.error({ hint }, "HAProxy does not start. Retrying without the apps' HAPROXY sections.");
        routes.again();
      }
      routes.containers(containers);
      deps.onContainers(containers);
    },
    () => routes.again(),
  );
  const names = await serveNames(NAMES, (name) => lookUp(name, addresses, view()));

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
    reload: routes.again,
    detour: caddy.detour,
    known: async (until) => {
      const ended = Promise.withResolvers<void>();
      until.addEventListener('abort', () => ended.resolve(), { once: true });
      await Promise.race([first.promise, ended.promise]);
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
      answers: async (app, scheme, until) => {
        const record = recordOf(view(), app);
        const balance = record && haproxyBalance(record);
        // Of a service without a site HAProxy asks the service itself.
        if (balance === undefined) return record?.balanced?.hosts.length === 0;
        return askCheck(paths.haproxy.caddyHttp, app, { checks: balance.checks, scheme }, until);
      },
    },
    close: async () => {
      await Promise.allSettled([following, watching]);
      await names.close();
      await questions.close();
      await routes.idle();
      await caddy.idle();
      await savingParts.flush();
      await savingKnown.flush();
    },
  };
}

/** Errors: `not-found`. Exported for its test. */
export function assertThere(app: string, { apps, swarm = [] }: View): void {
  if (apps.some(({ name }) => name === app)) return;
  if (swarm.some(({ key }) => `${SWARM_PREFIX}${key}` === app)) return;
  if (app.startsWith(SWARM_PREFIX)) throw new CoveyError('not-found', `There is no key ${app} in Consul.`);
  throw new CoveyError('not-found', `There is no app ${app}.`, {
    hint: 'Run `covey apps` to list the apps.',
  });
}

/** Tells all containers whenever one changes, and when a proxy was started. */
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
