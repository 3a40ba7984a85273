import { z } from 'zod';
import type { AppSummary } from './summary.ts';

const mountSchema = z.looseObject({
  type: z.string().nullish(),
  source: z.string().nullish(),
  target: z.string().nullish(),
  read_only: z.boolean().nullish(),
});

const portSchema = z.looseObject({
  target: z.number(),
  published: z.union([z.string(), z.number()]).nullish(),
  protocol: z.string().nullish(),
  host_ip: z.string().nullish(),
});

const texts = z.array(z.string()).nullish();

const serviceSchema = z.looseObject({
  image: z.string().nullish(),
  container_name: z.string().nullish(),
  network_mode: z.string().nullish(),
  networks: z.record(z.string(), z.looseObject({ aliases: texts }).nullable()).nullish(),
  environment: z.record(z.string(), z.string().nullable()).nullish(),
  labels: z.record(z.string(), z.string()).nullish(),
  profiles: texts,
  depends_on: z.record(z.string(), z.unknown()).nullish(),
  links: texts,
  external_links: texts,
  volumes_from: texts,
  scale: z.number().nullish(),
  deploy: z.looseObject({ replicas: z.number().nullish() }).nullish(),
  expose: z.array(z.union([z.string(), z.number()])).nullish(),
  ports: z.array(portSchema).nullish(),
  volumes: z.array(mountSchema).nullish(),
});

const networkSchema = z.looseObject({ name: z.string().nullish(), external: z.boolean().nullish() });

/** The output of `docker compose config`. As in a compose file, `$` in a value is written `$$`. */
export const projectModelSchema = z.looseObject({
  services: z.record(z.string(), serviceSchema).default({}),
  networks: z.record(z.string(), networkSchema.nullable()).nullish(),
  volumes: z.record(z.string(), z.looseObject({}).nullable()).nullish(),
});
export type ProjectModel = z.output<typeof projectModelSchema>;
export type ProjectService = ProjectModel['services'][string];
export type ProjectPort = z.output<typeof portSchema>;

/** The result of one stage of `applySettings`: the changed model, and its part of the summary. */
export interface SettingsStageResult {
  model: ProjectModel;
  summary: Partial<AppSummary>;
}
