// The part of a compose model that takes the outbound network away from an isolated copy or a preview.

import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { ProjectModel, ProjectNetwork } from '../../app/compose/model.ts';
import { type AllowedHost, allowedHostSchema } from '../../app/definition/allowed-hosts.ts';

/** The key in a pinned file that describes the network to create before the project starts. */
export const OFFLINE_KEY = 'x-covey-offline';

/** With `network`, the host is a service in that other offline network. */
const relayedHostSchema = allowedHostSchema.extend({ network: z.string().optional() });

export type RelayedHost = z.output<typeof relayedHostSchema>;

const offlineProjectSchema = z.object({
  /** The key in `networks`, and the name in Docker, of the network that all services are on. */
  key: z.string(),
  network: z.string(),
  /** If absent, the node selects a free one. */
  subnet: z.string().optional(),
  // Compose prints null for an empty list.
  hosts: z.array(relayedHostSchema).nullable(),
});

export type OfflineProject = z.output<typeof offlineProjectSchema>;

/** Returns undefined if the pinned model has an outbound network. */
export const offlineProjectOf = (pinned: ProjectModel | undefined): OfflineProject | undefined =>
  offlineProjectSchema.optional().parse(pinned?.[OFFLINE_KEY]);

const digest = (text: string, length: number): string =>
  createHash('sha256').update(text).digest('hex').slice(0, length);

/** The firewall rules for tenants (`cvt-+`) match these interfaces too. */
export const OFFLINE_BRIDGE_PREFIX = 'cvt-off';

export const offlineBridgeName = (network: string): string => `${OFFLINE_BRIDGE_PREFIX}${digest(network, 8)}`;

/** Returns the network's entry in a compose model. Compose applies it only if covey has not created it. */
export const offlineNetworkDefinition = (network: string): ProjectNetwork => ({
  name: network,
  internal: true,
  driver_opts: { 'com.docker.network.bridge.name': offlineBridgeName(network) },
});

export const RELAY_NAME_PREFIX = 'covey-relay-';

/** Returns the name of the container that relays a network's connections to a host. */
export const relayName = (network: string, { host, ports }: AllowedHost): string =>
  `${RELAY_NAME_PREFIX}${digest(`${network} ${host} ${ports}`, 16)}`;

/**
 * Returns the `external_links` by which a service resolves the allowed hosts to their relays. With an
 * alias instead, a relay would resolve its host to itself.
 */
export const relayLinks = ({ network, hosts }: OfflineProject): string[] =>
  (hosts ?? []).map((each) => `${relayName(network, each)}:${each.host}`);

/** Docker before 26 forwards DNS queries to external servers, even on an internal network. */
export const NO_EXTERNAL_DNS = { dns: ['127.0.0.1'] };
