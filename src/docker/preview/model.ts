import { z } from 'zod';
import { modelRoutesSchema, ROUTES_KEY } from '../../app/definition/service-routes.ts';
import { warningSchema } from '../../lib/warning-schema.ts';

const text = z.string().nullish();
const texts = z.array(z.string()).nullish();

export const previewMountSchema = z.looseObject({
  type: text,
  source: text,
  target: text,
  read_only: z.boolean().nullish(),
});

const service = z.looseObject({
  container_name: text,
  hostname: text,
  labels: z.record(z.string(), z.string()).nullish(),
  environment: z.record(z.string(), z.string().nullable()).nullish(),
  networks: z.record(z.string(), z.looseObject({ aliases: texts }).nullable()).nullish(),
  links: texts,
  external_links: texts,
  ports: z
    .array(z.looseObject({ published: z.union([z.string(), z.number()]).nullish(), host_ip: text }))
    .nullish(),
  volumes: z.array(previewMountSchema).nullish(),
});

const resource = z
  .looseObject({
    name: text,
    external: z.boolean().nullish(),
    driver_opts: z.record(z.string(), z.unknown()).nullish(),
  })
  .nullable();

/** The key under which `toPreviewModel` passes its results to the release check and to pinning. */
export const PREVIEW_NOTES = 'x-preview';

export const previewNotesSchema = z.object({
  warnings: z.array(warningSchema).default([]),
  refusals: z.array(z.string()).default([]),
  /** The preview's own domains. They resolve to the cluster's nodes, like the live app's. */
  domains: z.array(z.string()).default([]),
  /** Names that the live app has on its node, each with the service that has it in the preview. */
  names: z.record(z.string(), z.string()).default({}),
  /** Names of the live app's volumes, networks and containers that the preview does not have. */
  liveNames: z.array(z.string()).default([]),
  /** Port ranges that the live app opens on the nodes. */
  ports: z.array(z.object({ service: z.string(), from: z.number(), to: z.number() })).default([]),
});

export type PreviewNotes = z.output<typeof previewNotesSchema>;

/** The parts of `docker compose config` that preview isolation reads. */
export const previewModelSchema = z.looseObject({
  services: z.record(z.string(), service),
  networks: z.record(z.string(), resource).nullish(),
  volumes: z.record(z.string(), resource).nullish(),
  configs: z.record(z.string(), z.looseObject({ content: text })).nullish(),
  [ROUTES_KEY]: modelRoutesSchema,
});

export type PreviewModel = z.output<typeof previewModelSchema>;
