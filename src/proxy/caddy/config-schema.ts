import { z } from 'zod';
import { isJsonObject } from '../../lib/json.ts';
import { withDiversion } from './hold-routes.ts';

/**
 * The fields of a Caddy configuration that covey uses. A route, usually a site, is immutable and
 * stays the same object across loads while its app is unchanged, so derived values are cached by
 * route.
 */
export const caddyConfigSchema = z.looseObject({
  apps: z
    .looseObject({
      http: z
        .looseObject({
          servers: z
            .record(
              z.string(),
              z.looseObject({
                listen: z.array(z.string()).default([]),
                routes: z.array(z.custom<object>(isJsonObject).transform(withDiversion)).default([]),
                named_routes: z.record(z.string(), z.unknown()).optional(),
              }),
            )
            .default({}),
        })
        .optional(),
      tls: z.unknown().optional(),
    })
    .optional(),
});

export type CaddyConfig = z.output<typeof caddyConfigSchema>;
