// Opens new connections to a node. Existing connections survive a firewall change and hide it.

import { once } from 'node:events';
import { connect } from 'node:net';
import { appNodesOf } from '../../../app/definition/balanced.ts';
import { routesOf } from '../../../app/entrances/record-routes.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { Member } from '../../../consul/members.ts';
import type { FailedPort__Output as FailedPort } from '../../../generated/covey/v1/FailedPort.ts';
import { hasCode } from '../../../lib/files.ts';
import { haproxyDefaults } from '../../../render/haproxy/settings.ts';

const CONSUL_SERVER_PORT = 8300;
export const CONSUL_GOSSIP_PORT = 8301;
/** Allows for one lost packet. */
export const PROBE_TIMEOUT_MS = 2_000;
const MAX_APP_PORTS = 100;

export interface NeededPort {
  port: number;
  purpose: string;
  /** False if nothing has to listen on the port at the moment, so that a refusal is normal. */
  required: boolean;
}

/** Returns the TCP ports of `target` that another node connects to. */
export function neededPorts(
  target: Pick<Member, 'name' | 'server'>,
  {
    peerPort,
    hasWitness,
    view,
  }: { peerPort: number; hasWitness: boolean; view: Pick<ClusterView, 'apps'> | undefined },
): NeededPort[] {
  const cluster = [
    { port: peerPort, purpose: 'peer', required: true },
    // Any node can become a voter.
    { port: CONSUL_SERVER_PORT, purpose: 'Consul', required: target.server },
    { port: CONSUL_GOSSIP_PORT, purpose: 'Consul', required: true },
  ];
  // No client traffic passes to or from a witness.
  if (hasWitness) return cluster;
  const { peerHttp, peerHttps } = haproxyDefaults.ports;
  const all = [
    ...cluster,
    ...[peerHttp, peerHttps].map((port) => ({ port, purpose: 'HAProxy', required: true })),
    ...(view ? appPortsOn(target.name, view).slice(0, MAX_APP_PORTS) : []),
  ];
  return all.filter(({ port }, index) => all.findIndex((other) => other.port === port) === index);
}

function appPortsOn(node: string, view: Pick<ClusterView, 'apps'>): NeededPort[] {
  return recordedAppsIn(view).flatMap(({ name, record }) => {
    if (record.stopped || !appNodesOf(record).includes(node)) return [];
    return routesOf(record)
      .ports.flatMap(({ peer_port }) => peer_port ?? [])
      .map((port) => ({ port, purpose: name, required: false }));
  });
}

/** Connects to all ports at once, and returns those that fail. */
export async function probeTcpPorts(
  host: string,
  ports: readonly NeededPort[],
  signal: AbortSignal,
): Promise<FailedPort[]> {
  const probe = async (needed: NeededPort): Promise<FailedPort[]> => {
    const socket = connect({ host, port: needed.port, timeout: PROBE_TIMEOUT_MS });
    socket.on('timeout', () => socket.destroy(new Error('The connection timed out.')));
    try {
      await once(socket, 'connect', { signal: AbortSignal.any([signal]) });
      return [];
    } catch (thrown) {
      signal.throwIfAborted();
      // The listener accepted the connection and closed it at once.
      if (hasCode(thrown, 'ECONNRESET')) return [];
      const refused = hasCode(thrown, 'ECONNREFUSED');
      return refused && !needed.required ? [] : [{ ...needed, protocol: 'tcp', refused }];
    } finally {
      socket.destroy();
    }
  };
  return (await Promise.all(ports.map(probe))).flat();
}
