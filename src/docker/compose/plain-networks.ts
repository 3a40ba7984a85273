import { z } from 'zod';

const modelSchema = z.object({
  services: z
    .record(z.string(), z.object({ networks: z.record(z.string(), z.unknown()).nullish() }))
    .default({}),
  networks: z.record(z.string(), z.unknown()).default({}),
});

/** A bridge network whose definition has nothing that only compose could apply. */
const plainNetworkSchema = z.strictObject({
  name: z.string(),
  driver: z.literal('bridge').optional(),
  ipam: z.strictObject({}).optional(),
  external: z.literal(false).optional(),
  labels: z.record(z.string(), z.string()).optional(),
});

export interface PlainNetwork {
  name: string;
  /** Includes the `composeNetworkLabels`. */
  labels: Record<string, string>;
}

/** Returns the labels by which compose recognizes a network as the project's own. */
export const composeNetworkLabels = (project: string, key: string): Record<string, string> => ({
  'com.docker.compose.project': project,
  'com.docker.compose.network': key,
});

/**
 * Returns the networks of a model that covey can create in place of compose, to set their MTU. The
 * MTU is not written into the model, because it differs between nodes, and compose would recreate
 * a network that is in use.
 */
export function plainNetworksOf(model: unknown, project: string): PlainNetwork[] {
  const { services = {}, networks = {} } = modelSchema.safeParse(model).data ?? {};
  return Object.entries(networks).flatMap(([key, definition]) => {
    const { data } = plainNetworkSchema.safeParse(definition);
    const isUsed = Object.values(services).some((service) => Object.hasOwn(service.networks ?? {}, key));
    // With "$", the name or a label is still to be interpolated.
    if (data === undefined || !isUsed || JSON.stringify(data).includes('$')) return [];
    return [{ name: data.name, labels: { ...data.labels, ...composeNetworkLabels(project, key) } }];
  });
}
