import { createHash } from 'node:crypto';
import { z } from 'zod';
import { isManagedNetwork } from '../../access/people.ts';
import type { ProjectModel, ProjectNetwork } from '../../app/compose/model.ts';
import { offlineProjectOf } from '../offline/model.ts';

/** A bridge network whose definition has nothing that only compose could apply. */
const plainNetworkSchema = z.strictObject({
  name: z.string(),
  driver: z.literal('bridge').optional(),
  driver_opts: z.record(z.string(), z.string()).default({}),
  ipam: z.strictObject({}).optional(),
  enable_ipv6: z.literal(false).optional(),
  external: z.literal(false).optional(),
  internal: z.boolean().default(false),
  attachable: z.boolean().default(false),
  labels: z.record(z.string(), z.string()).default({}),
});

/** The label with a digest of the definition from which covey has created a network. */
export const NETWORK_DEFINITION_LABEL = 'covey.definition';

/**
 * A network that covey can create in place of compose, to set its MTU and its subnet. These are not
 * written into the model, because they differ between nodes, and compose would recreate a network that is
 * in use.
 */
export interface PlainNetwork {
  name: string;
  /** Includes the `composeNetworkLabels` and `NETWORK_DEFINITION_LABEL`. */
  labels: Record<string, string>;
  driverOptions: Record<string, string>;
  isInternal: boolean;
  isAttachable: boolean;
  /** Set if the definition overrides the daemon's default. */
  hasIpv6?: false;
}

/** A network that a service of a model uses. */
export interface DeclaredNetwork {
  name: string;
  isExternal: boolean;
  /** Service -> its aliases on the network. */
  members: ReadonlyMap<string, readonly string[]>;
  /** Undefined if covey cannot create the network in place of compose. */
  plain: PlainNetwork | undefined;
}

/** Returns the labels by which compose recognizes a network as the project's own. */
export const composeNetworkLabels = (project: string, key: string): Record<string, string> => ({
  'com.docker.compose.project': project,
  'com.docker.compose.network': key,
});

/** Returns the networks that the services of a model use, except those with a variable in their name. */
export function declaredNetworksOf(model: ProjectModel | undefined, project: string): DeclaredNetwork[] {
  const { services = {}, networks } = model ?? {};
  const offlineNetwork = offlineProjectOf(model)?.network;
  return Object.entries(networks ?? {}).flatMap(([key, definition]) => {
    const members = new Map(
      Object.entries(services)
        .filter(([, service]) => Object.hasOwn(service.networks ?? {}, key))
        .map(([name, service]) => [name, service.networks?.[key]?.aliases ?? []]),
    );
    const name = definition?.name;
    if (!name || name.includes('$') || members.size === 0) return [];
    const plain = name === offlineNetwork ? undefined : toPlainNetwork(definition, project, key);
    return [{ name, isExternal: Boolean(definition.external), members, plain }];
  });
}

/** Returns the networks of a pinned model that the peer must create for it, and connect Caddy to. */
export const managedNetworksOf = (model: ProjectModel | undefined, project: string): string[] => [
  ...new Set(
    declaredNetworksOf(model, project).flatMap(({ name, isExternal }) =>
      isExternal && isManagedNetwork(name) ? [name] : [],
    ),
  ),
];

/** Returns the networks of a model that covey can create in place of compose. */
export const plainNetworksOf = (model: ProjectModel | undefined, project: string): PlainNetwork[] =>
  declaredNetworksOf(model, project).flatMap(({ plain }) => plain ?? []);

function toPlainNetwork(definition: ProjectNetwork, project: string, key: string): PlainNetwork | undefined {
  const { data } = plainNetworkSchema.safeParse(definition);
  // With "$", a label or an option is still to be interpolated.
  if (data === undefined || JSON.stringify(data).includes('$')) return undefined;
  const { name, driver_opts: driverOptions, internal, attachable, enable_ipv6: hasIpv6 } = data;
  const labels = { ...data.labels, ...composeNetworkLabels(project, key) };
  // Existing networks have this digest, so another formula would recreate them.
  const parts = [
    Object.entries(labels).sort(),
    Object.entries(driverOptions).sort(),
    internal,
    attachable,
    hasIpv6,
  ];
  const digest = createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
  return {
    name,
    labels: { ...labels, [NETWORK_DEFINITION_LABEL]: digest },
    driverOptions,
    isInternal: internal,
    isAttachable: attachable,
    ...(hasIpv6 === false && { hasIpv6 }),
  };
}
