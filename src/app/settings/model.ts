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

const serviceSchema = z.looseObject({
  image: z.string().nullish(),
  container_name: z.string().nullish(),
  network_mode: z.string().nullish(),
  networks: z.record(z.string(), z.looseObject({}).nullable()).nullish(),
  environment: z.record(z.string(), z.string().nullable()).nullish(),
  labels: z.record(z.string(), z.string()).nullish(),
  profiles: z.array(z.string()).nullish(),
  ports: z.array(portSchema).nullish(),
  volumes: z.array(mountSchema).nullish(),
});

/** The output of `docker compose config`. As in a compose file, `$` in a value is written `$$`. */
export const projectModelSchema = z.looseObject({
  services: z.record(z.string(), serviceSchema).default({}),
  networks: z.record(z.string(), z.looseObject({}).nullable()).nullish(),
  volumes: z.record(z.string(), z.looseObject({}).nullable()).nullish(),
});
export type ProjectModel = z.output<typeof projectModelSchema>;
export type ProjectService = ProjectModel['services'][string];

/** The result of one stage of `applySettings`: the changed model, and its part of the summary. */
export interface SettingsStageResult {
  model: ProjectModel;
  summary: Partial<AppSummary>;
}
