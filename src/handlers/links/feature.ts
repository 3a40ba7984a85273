import { CLUSTER_NETWORK } from '../../access/people.ts';
import { linksIn } from '../../cluster/links.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { closeRelayConnections } from '../../docker/links/relays.ts';
import { containerHostNames, waitForRequests } from '../../engine/actions/drain.ts';
import { linkSteps } from '../../engine/actions/table.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { poll } from '../../lib/retry.ts';
import { LINK_RELAY_UID, renderLinkRelay } from '../../render/haproxy/links.ts';
import type { Core, Feature } from '../feature.ts';
import { CLIENT_DRAIN_MS, createClientPauser, pauseRequestsHandler } from './client-pauses.ts';
import { linkCheck } from './link-check.ts';
import { linkHandler } from './link-handler.ts';
import { createLostConnectionFinder } from './lost-connections.ts';
import { createNodeRelays, findClientWithoutRelay, type NodeRelays } from './node-relays.ts';
import { LINK_ACCESS_RULES } from './rules.ts';
import { linkMigrationJobs } from './target-migration.ts';

const RELAY_POLL_MS = 5_000;

export interface LinksFeature extends Feature {
  prepareLinks: NodeRelays['prepare'];
}

/** Lets an app reach a port of another app on any node, and keeps that working through operations on both. */
export function linksFeature(core: Core): LinksFeature {
  const { config, docker, proxies, watched, cluster, engine } = core;
  const { node, logger } = cluster;
  const relays = createNodeRelays({
    engine: docker,
    run: config.run,
    uid: LINK_RELAY_UID,
    render: renderLinkRelay,
    view: watched.view.get,
    image: (signal) => haproxyImage(core, signal),
  });
  return {
    prepareLinks: relays.prepare,
    rules: LINK_ACCESS_RULES,
    handlers: {
      Cluster: { Link: linkHandler(engine) },
      Peer: {
        PauseRequests: pauseRequestsHandler({
          node,
          view: watched.view,
          pause: proxies.pause,
          drain: (project, signal) => drainClient(core, project, signal),
          holds: config.cutover.hold > 0,
          logger,
          signal: core.signal,
        }),
      },
    },
    steps: [linkSteps.bind({ links: { apply: relays.apply, pauseClients: createClientPauser(cluster) } })],
    jobs: () => [linkMigrationJobs(engine)],
    tasks: {
      'link connections': (signal) => closeLostConnections(core, signal),
      'link relays': (signal) => restoreRelays(core, relays, signal),
    },
    periodicChecks: [linkCheck({ node, view: watched.view.get, containers: watched.containers.get })],
  };
}

async function haproxyImage({ docker, config }: Core, signal: AbortSignal): Promise<string> {
  const haproxy = await docker.container(config.haproxyContainer, { signal });
  if (haproxy) return haproxy.imageId;
  throw new CoveyError(
    'unavailable',
    `A link needs the image of container ${config.haproxyContainer}, which does not exist.`,
    { hint: 'Run `covey node doctor`.' },
  );
}

async function drainClient(
  { config, proxies, watched, cluster }: Core,
  project: string,
  signal: AbortSignal,
): Promise<void> {
  const containers = watched.containers.get().filter((each) => each.project === project);
  const hostsOf = async () => containers.flatMap((each) => containerHostNames(each, CLUSTER_NETWORK));
  const cutover = { ...config.cutover, drain: Math.min(config.cutover.drain, CLIENT_DRAIN_MS) };
  await waitForRequests(
    { caddyRequests: proxies.requests, cutover },
    { hostsOf, heldFor: 0, direct: false },
    { signal, report: (detail) => cluster.logger.debug({ project }, `Draining a linked app: ${detail}`) },
  );
}

async function closeLostConnections(
  { docker, proxies, watched, cluster }: Core,
  signal: AbortSignal,
): Promise<void> {
  const findRelays = createLostConnectionFinder();
  for await (const view of watched.routes.changes(signal)) {
    // Until HAProxy has the new master, a new connection would go to the lost one again.
    if (view === undefined || proxies.progress().behindSince !== undefined) continue;
    const isRunning = (relay: string) =>
      watched.containers.get().some(({ name, state }) => name === relay && state === 'running');
    for (const relay of findRelays(view).filter(isRunning))
      await closeRelayConnections(docker, relay, signal).catch((thrown) =>
        cluster.logger.warn(`Cannot close the connections to a lost node: ${asCoveyError(thrown).message}`),
      );
  }
}

/**
 * Starts the relays that someone has stopped or removed. A relay must be missing in two polls, because
 * a change of the links replaces it shortly before the commit.
 */
function restoreRelays({ watched, cluster }: Core, relays: NodeRelays, signal: AbortSignal): Promise<void> {
  let missingBefore = new Set<string>();
  const restore = async () => {
    const clients = linksIn(watched.view.get() ?? { apps: [] }).flatMap(
      (link) => findClientWithoutRelay(link, watched.containers.get()) ?? [],
    );
    const overdue = new Set(clients.filter(({ project }) => missingBefore.has(project)));
    missingBefore = new Set(clients.map(({ project }) => project));
    for (const { project, workingDir } of overdue)
      await relays.prepare(project, await readPinnedModel(workingDir), signal);
  };
  const onError = ({ message }: CoveyError) =>
    cluster.logger.warn(`Cannot restore the relay of a link: ${message}`);
  return poll(restore, { intervalMs: RELAY_POLL_MS, onError }, signal);
}
