// The one typed model of a Compose project: the output of `docker compose config`, in long syntax. A
// compose file as its author wrote it has another shape, which is `ComposeDocument`.
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { isJsonObject } from '../../lib/json.ts';

// The schemas have no defaults and no transformations, because `parseProjectModel` returns its input.
// Every mapping is loose. Compose prints null for many empty values, so every optional key may be null.
const text = z.string().nullish();
const texts = z.array(z.string()).nullish();
const flag = z.boolean().nullish();
const scalar = z.union([z.string(), z.number(), z.boolean()]);
const mapOf = <T extends z.ZodType>(value: T) => z.record(z.string(), value).nullish();
const listOf = <T extends z.ZodType>(item: T) => z.array(item).nullish();
const labels = mapOf(z.string());

/** Compose prints sizes as strings, and covey reads an integer of more than 53 bits as one. */
const numeric = z.union([z.string(), z.number()]);
const amount = numeric.nullish();

/** Older versions of Compose print a mapping. Use `extraHostsOf`. */
const extraHosts = z.union([z.array(z.string()), z.record(z.string(), z.unknown())]).nullish();

/** A service's or a build's use of a secret or a config. */
export const sourceReferenceSchema = z.looseObject({
  source: z.string(),
  target: text,
  uid: amount,
  gid: amount,
  /** A number or a string of octal digits, depending on the version of Compose. */
  mode: amount,
});

const buildSchema = z.looseObject({
  additional_contexts: mapOf(z.string()),
  args: mapOf(scalar.nullable()),
  context: text,
  dockerfile: text,
  dockerfile_inline: text,
  extra_hosts: extraHosts,
  labels: mapOf(scalar.nullable()),
  network: text,
  no_cache: flag,
  platforms: texts,
  provenance: scalar.nullish(),
  sbom: scalar.nullish(),
  secrets: listOf(sourceReferenceSchema),
  shm_size: amount,
  tags: texts,
  target: text,
  ulimits: mapOf(z.union([numeric, z.looseObject({ soft: numeric, hard: numeric })])),
});

const deploySchema = z.looseObject({
  labels,
  replicas: z.number().nullish(),
  resources: z
    .looseObject({
      limits: z.looseObject({ cpus: amount, memory: amount, pids: amount }).nullish(),
      reservations: z.looseObject({ devices: listOf(z.unknown()), memory: amount }).nullish(),
    })
    .nullish(),
  restart_policy: z.looseObject({ condition: text, max_attempts: amount }).nullish(),
});

const healthcheckSchema = z.looseObject({
  disable: flag,
  interval: text,
  retries: amount,
  start_period: text,
  timeout: text,
});

const mountSchema = z.looseObject({
  bind: z.looseObject({ create_host_path: flag }).nullish(),
  read_only: flag,
  source: text,
  target: text,
  type: text,
  volume: z.looseObject({ subpath: text }).nullish(),
});

const portSchema = z.looseObject({ host_ip: text, protocol: text, published: amount, target: amount });

const serviceSchema = z.looseObject({
  build: buildSchema.nullish(),
  cap_drop: texts,
  command: texts,
  configs: listOf(sourceReferenceSchema),
  container_name: text,
  cpus: amount,
  depends_on: mapOf(z.looseObject({ condition: text, required: flag, restart: flag }).nullable()),
  deploy: deploySchema.nullish(),
  devices: listOf(z.union([z.string(), z.looseObject({ source: text })])),
  entrypoint: texts,
  env_file: listOf(z.union([z.string(), z.looseObject({ path: z.string() })])),
  /** A variable without a value (`NAME:`) is null. */
  environment: mapOf(z.string().nullable()),
  expose: listOf(numeric),
  external_links: texts,
  extra_hosts: extraHosts,
  healthcheck: healthcheckSchema.nullish(),
  hostname: text,
  image: text,
  ipc: text,
  labels: mapOf(scalar),
  links: texts,
  mac_address: text,
  mem_limit: amount,
  network_mode: text,
  networks: mapOf(z.looseObject({ aliases: texts }).nullable()),
  pid: text,
  pids_limit: amount,
  platform: text,
  ports: listOf(portSchema),
  post_start: listOf(z.looseObject({})),
  pre_stop: listOf(z.looseObject({})),
  profiles: texts,
  pull_policy: text,
  read_only: flag,
  restart: text,
  scale: z.number().nullish(),
  secrets: listOf(sourceReferenceSchema),
  security_opt: texts,
  tmpfs: z.union([z.string(), z.array(z.string())]).nullish(),
  user: text,
  volumes: listOf(mountSchema),
  volumes_from: texts,
  working_dir: text,
});

const volumeSchema = z.looseObject({
  driver: text,
  driver_opts: mapOf(z.unknown()),
  external: flag,
  labels,
  name: text,
});

const networkSchema = volumeSchema.extend({
  enable_ipv6: flag,
  ipam: z.looseObject({ config: listOf(z.record(z.string(), z.unknown())) }).nullish(),
});

/** The definition of a secret or a config. */
export const fileSourceSchema = z.looseObject({
  content: text,
  environment: text,
  external: flag,
  file: text,
  name: text,
});

/**
 * The keys that covey reads. Extensions such as `x-covey` may contain anything, so the module that
 * reads one validates it. Call `parseProjectModel`, because zod's own result has another key order.
 */
export const projectModelSchema = z.looseObject({
  configs: mapOf(fileSourceSchema.nullable()),
  name: text,
  networks: mapOf(networkSchema.nullable()),
  secrets: mapOf(fileSourceSchema.nullable()),
  services: z.record(z.string(), serviceSchema),
  volumes: mapOf(volumeSchema.nullable()),
});

/** As in a compose file, `$` in a value is written `$$`, unless a function documents otherwise. */
export type ProjectModel = z.output<typeof projectModelSchema>;
export type ProjectService = z.output<typeof serviceSchema>;
export type ProjectBuild = z.output<typeof buildSchema>;
export type ProjectMount = z.output<typeof mountSchema>;
export type ProjectPort = z.output<typeof portSchema>;
export type ProjectNetwork = z.output<typeof networkSchema>;
export type ProjectVolume = z.output<typeof volumeSchema>;
export type FileSource = z.output<typeof fileSourceSchema>;
export type SourceReference = z.output<typeof sourceReferenceSchema>;

/** Compose always prints `services`. Without the key, a project has none. */
const withServices = (value: unknown): unknown =>
  isJsonObject(value) && value.services === undefined ? { ...value, services: {} } : value;

/**
 * Validates what Compose has printed, and returns it as it is: with all its keys, in their order.
 * @throws CoveyError `invalid` if a key that covey reads has another type
 */
export function parseProjectModel(printed: unknown): ProjectModel {
  const model = withServices(printed);
  const { error } = projectModelSchema.safeParse(model);
  if (error === undefined) return model as ProjectModel;
  const problems = error.issues.map(
    ({ path, message }) => `the compose file has an invalid value at ${path.join('.')}: ${message}`,
  );
  throw new CoveyError('invalid', `The release is invalid: ${problems.join('; ')}.`, {
    hint: 'Correct the compose file, commit, and deploy again.',
  });
}

/**
 * A model that covey has stored. Only its outline is checked: it was validated before it was written,
 * and a key that a later version starts to read must not keep an installed release from starting.
 */
export const storedModelSchema = z.preprocess(
  withServices,
  z.custom<ProjectModel>(
    (stored) =>
      isJsonObject(stored) &&
      isJsonObject(stored.services) &&
      Object.values(stored.services).every(isJsonObject),
  ),
);

/** Returns the `extra_hosts` of a service or a build, each as `HOST=ADDRESS` or `HOST:ADDRESS`. */
export const extraHostsOf = ({ extra_hosts: hosts }: Pick<ProjectService, 'extra_hosts'>): string[] =>
  Array.isArray(hosts) ? hosts : Object.entries(hosts ?? {}).map((pair) => pair.join('='));

/** Returns the labels of a service as the strings that Docker stores. */
export const serviceLabelsOf = ({ labels: all }: ProjectService): Record<string, string> =>
  Object.fromEntries(Object.entries(all ?? {}).map(([name, value]) => [name, String(value)]));
