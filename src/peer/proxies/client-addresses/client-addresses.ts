import { networkInterfaces } from 'node:os';
import { projectOf } from '../../../app/identity.ts';
import { createAppQuery } from '../../../cluster/app-queries.ts';
import type { ClusterView } from '../../../cluster/view.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { withNetworkOf } from '../../../docker/helper-container.ts';
import { type Finding, okFinding, warningFinding } from '../../../lib/check.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { createLogFilter } from '../../../lib/log-filter.ts';
import type { Logger } from '../../../lib/logger.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { poll } from '../../../lib/retry.ts';
import { createWatched } from '../../../lib/watched.ts';
import type { HaproxyCommand } from '../../../proxy/haproxy/runtime.ts';
import { createRuntimeMap } from '../../../proxy/haproxy/runtime-map.ts';
import { publishedRoutesOf } from '../../../proxy/published-routes.ts';
import { SUBSTITUTE_CLIENT_ADDRESS } from '../../../render/haproxy/published-ports.ts';
import type { HaproxySettings } from '../../../render/haproxy/settings.ts';
import { createContainerReplies, networkKeyOf } from './container-replies.ts';
import { routeSubstituteAddresses, routeTransparentReplies } from './node-routing.ts';

/** How often the rules and the containers are checked. A firewall's restart or a VPN may change either. */
const CHECK_INTERVAL_MS = 10_000;

/** Returns `PROJECT/SERVICE` for each published port. */
const publishedServicesIn = createAppQuery(({ name, record }) =>
  publishedRoutesOf(record).map(({ service }) => `${projectOf(name)}/${service}`),
);

/** Lets the containers of published ports see their clients' addresses. */
export interface ClientAddresses {
  /** Prepares the node if the view has a published port, and returns the setting for HAProxy. */
  prepare(view: ClusterView, signal: AbortSignal): Promise<HaproxySettings['publishedSource']>;
  setContainers(containers: readonly Container[]): void;
  /** Returns the address at which HAProxy should connect to the container that has this one. */
  reachableAddress(address: string): string;
  /** Runs until the signal aborts, and calls `onOutdated` if `prepare` would return another setting. */
  run(onOutdated: () => void, signal: AbortSignal): Promise<void>;
  finding(): Finding;
}

export function createClientAddresses(deps: {
  engine: Engine;
  haproxyContainer: string;
  /** A container whose image has `ip`. */
  peerContainer: string;
  runtime: HaproxyCommand;
  /** The result of `localNetworksMapPath`. */
  mapPath: string;
  logger: Pick<Logger, 'warn'>;
}): ClientAddresses {
  const { engine, runtime, mapPath, logger } = deps;
  const localNetworks = createRuntimeMap(mapPath, runtime);
  const replies = createContainerReplies((id, work, signal) =>
    withNetworkOf(engine, { id, imageOf: deps.peerContainer }, work, signal),
  );
  const changes = createWatched<void>(undefined);
  const errors = createLogFilter();
  let view: ClusterView | undefined;
  let containers: readonly Container[] = [];
  /** Undefined until the node is prepared. `fault` is the reason why clients do not keep their address. */
  let routing: { source: HaproxySettings['publishedSource']; fault?: string } | undefined;
  let probed = new Set<string>();
  let lastState = '';
  let isCheckDue = false;

  /** A failure does not lower the result, because the rules that were added before are probably still there. */
  async function route(signal: AbortSignal): Promise<void> {
    let source = routing?.source;
    try {
      await routeSubstituteAddresses(signal);
      source ??= 'substitute';
      await routeTransparentReplies(signal);
      routing = { source: 'client' };
    } catch (thrown) {
      signal.throwIfAborted();
      routing = { source, fault: singleLine(asCoveyError(thrown).message) };
    }
  }

  function targetsNow(): Container[] {
    const services = new Set(publishedServicesIn(view));
    return containers.filter(
      ({ project, service, state }) => state === 'running' && services.has(`${project}/${service}`),
    );
  }

  /** A container would reply to these addresses directly or not at all, or they hide the real client. */
  async function listLocalNetworks(targets: readonly Container[], signal: AbortSignal) {
    const subnets = await engine.subnets({ signal });
    const own = Object.values(networkInterfaces()).flatMap((all = []) =>
      all.filter(({ family }) => family === 'IPv4'),
    );
    const networks = [
      '127.0.0.0/8',
      ...[...own, ...(view?.members ?? [])].map(({ address }) => address),
      ...subnets
        .filter(({ isBridge, network }) => isBridge || targets.some(({ networks }) => network in networks))
        .map(({ subnet }) => subnet),
    ];
    return { subnets, entries: new Map(networks.map((network) => [network, 'local'])) };
  }

  async function sync(onOutdated: () => void, signal: AbortSignal): Promise<void> {
    if (routing === undefined || publishedServicesIn(view).length === 0) return;
    const targets = targetsNow();
    const keys = targets.map(networkKeyOf);
    const joined = new Set(containers.flatMap(({ endpoints }) => Object.keys(endpoints)));
    const state = JSON.stringify([keys, [...joined], view?.members]);
    const isDue = isCheckDue;
    isCheckDue = false;
    if (state === lastState && !isDue) return;
    const { source } = routing;
    const due = targets.filter((each) => isDue || !probed.has(networkKeyOf(each)));
    if (due.length > 0 || (isDue && routing.fault)) await route(signal);
    if (routing.source !== source) onOutdated();
    if (routing.source === undefined) return;
    const { subnets, entries } = await listLocalNetworks(targets, signal);
    const updateMap = async () => {
      await localNetworks.write(entries);
      // A configuration without published ports does not load the map.
      if ((await runtime('show map', signal)).includes(`(${mapPath})`))
        await localNetworks.put(entries, signal);
    };
    // After a failure, the next periodic check retries.
    [probed, lastState] = [new Set(keys), state];
    const results = await Promise.allSettled([
      updateMap(),
      ...due.map((each) => replies.ensure(each, subnets, signal)),
    ]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  return {
    async prepare(next, signal) {
      view = next;
      if (routing === undefined && publishedServicesIn(view).length > 0) {
        // The routes are only of use in HAProxy's own network namespace.
        if (!(await engine.container(deps.haproxyContainer, { signal }))?.hostNetwork) return undefined;
        await localNetworks.write((await listLocalNetworks([], signal)).entries);
        await route(signal);
      }
      changes.set();
      return routing?.source;
    },
    setContainers(current) {
      containers = current;
      // A stopped container's address may belong to another app by now.
      replies.retain(current);
      changes.set();
    },
    reachableAddress: replies.reachableAddress,
    async run(onOutdated, signal) {
      const onChanges = async () => {
        for await (const _ of changes.changes(signal))
          await sync(onOutdated, signal).catch((thrown) => {
            const { message } = asCoveyError(thrown);
            if (!signal.aborted && errors.isNew(message))
              logger.warn(`Cannot prepare the published ports for client addresses, will retry: ${message}`);
          });
      };
      const requestCheck = () => {
        isCheckDue = true;
        changes.set();
      };
      const periodic = { intervalMs: CHECK_INTERVAL_MS, isAligned: true, waitsFirst: true };
      await Promise.all([onChanges(), poll(requestCheck, periodic, signal)]);
    },
    finding() {
      if (routing === undefined || publishedServicesIn(view).length === 0)
        return okFinding('no app publishes a TCP port');
      if (routing.fault === undefined) return okFinding("published ports see their clients' addresses");
      const effect = {
        client: 'cannot check the routes for the replies of published ports',
        substitute: `published ports see every client as ${SUBSTITUTE_CLIENT_ADDRESS}`,
        gateway: "published ports see every client as Docker's gateway, which servers may trust",
      }[routing.source ?? 'gateway'];
      return warningFinding(
        `${effect}: ${routing.fault}`,
        'Use a kernel with policy routing and the module `xt_socket`, as those of Debian and Ubuntu have.',
      );
    },
  };
}
