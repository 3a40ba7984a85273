import { z } from 'zod';

/**
 * The origins of images: image ID -> registry name -> the digest that the name had in the registry.
 * A pulled image lists its own name, and a built image lists its base images. A digest is empty if
 * it is unknown.
 */
export const originsSchema = z.record(z.string(), z.record(z.string(), z.string()));

export type ImageOrigins = z.output<typeof originsSchema>;
