import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { restrictedSitesOf } from '../protection.ts';
import { defaultLimitsSchema } from './limits.ts';
import { uploadOriginSchema } from './upload-origin.ts';

/** A directory that `covey up` uploaded, or a branch on a git server. */
const sourceSchema = z.discriminatedUnion('kind', [
  z.looseObject({
    kind: z.literal('upload'),
    commit: z.string(),
    /** The commit of the same files without the data that filled new volumes, if there was any. */
    without_data: z.string().optional(),
    /** True if build contexts contain the stored env files. */
    env_in_builds: z.boolean().optional(),
    /** The directories from which the project was uploaded, the newest first. */
    origins: z.array(uploadOriginSchema).optional(),
    /** Set if the files were made from a template. `commit` is that of its catalog. */
    template: z.looseObject({ catalog: z.string(), name: z.string(), commit: z.string() }).optional(),
  }),
  z.looseObject({ kind: z.literal('git'), repo: z.string(), branch: z.string() }),
]);
export type AppSource = z.output<typeof sourceSchema>;

const domainSchema = z.looseObject({
  /** In lower case. It may start with `*.`. */
  host: z.string(),
  /** A prefix such as `/api`, without a trailing slash. Empty for the whole host. */
  path: z.string().default(''),
  /** If absent, the service is inferred for each release. */
  service: z.string().optional(),
  /** The container's port. If absent, it is inferred for each release. */
  port: z.int().optional(),
  /** True for a name under the base domain, which is served only if the app has no other site. */
  optional: z.boolean().optional(),
});
export type DomainSetting = z.output<typeof domainSchema>;

/**
 * - `data`: stored in a replicated volume.
 * - `cache`: stored in a volume that is not replicated, moved or backed up.
 * - `host`: stays a path on the node.
 * - `release`: code or configuration, which each release replaces.
 */
const pathUseSchema = z.enum(['data', 'cache', 'host', 'release']);
export type PathUse = z.output<typeof pathUseSchema>;

export const dataFileFormatSchema = z.enum(['sqlite', 'other']);
export type DataFileFormat = z.output<typeof dataFileFormatSchema>;

export const pathSettingSchema = z.looseObject({
  /**
   * A mount's source as the compose file spells it (`./data`, `../files`, `/srv/media`, or the key
   * of a named volume), or `SERVICE:/PATH` for an anonymous volume or an image's `VOLUME`.
   */
  path: z.string(),
  use: pathUseSchema,
  /** True if the user has not chosen the use, but the path was found to contain data. */
  inferred: z.boolean().optional(),
  /** Set if the path is a single file with data. The source may no longer contain it. */
  file: dataFileFormatSchema.optional(),
});
export type PathSetting = z.output<typeof pathSettingSchema>;

/** Refers to one immutable, encrypted set of variables. It contains none of the values. */
const variablesSchema = z.looseObject({
  version: z.string(),
  /**
   * `file` is the env file that a variable came from, relative to the root of the source. It is
   * empty for a variable that was set by name. The `name` of a service variable is `SERVICE:NAME`.
   */
  names: z.array(z.looseObject({ name: z.string(), file: z.string() })),
});
export type VariablesReference = z.output<typeof variablesSchema>;

/**
 * The settings of an app that `covey up` created or `covey app adopt` converted. They are a field of
 * the record, so each release and each backup has its own copy.
 */
export const appSettingsSchema = z.looseObject({
  /** If absent, the source is the repository and the branch of the record. */
  source: sourceSchema.optional(),
  /** The project's directory, relative to the root of the source. Empty for the root. */
  path: z.string().default(''),
  /** The compose files, relative to the project's directory. If empty, compose finds them. */
  files: z.array(z.string()).default([]),
  profiles: z.array(z.string()).default([]),
  domains: z.array(domainSchema).default([]),
  /** Ports that the compose file publishes and that the app does not open on any node. */
  unpublished: z.array(z.int()).default([]),
  /** The labels of other proxies that the app's sites do without. */
  ignored_labels: z.array(z.string()).optional(),
  /** The services that may briefly run twice, as with the label `covey.beside: "true"`. */
  start_first: z.array(z.string()).optional(),
  /** Values that replace keys of `x-covey`, such as `backup`. */
  overrides: z.record(z.string(), z.unknown()).optional(),
  /** The cluster's setting `limits` at the time of the deploy. */
  default_limits: defaultLimitsSchema.loose().optional(),
  /** The user's choices, and every path that an earlier release stored as data. */
  paths: z.array(pathSettingSchema).default([]),
  /**
   * The paths that an image declares with `VOLUME`, and that the compose file does not mount. A path
   * stays listed if a later image no longer declares it, because its volume still has the data.
   */
  image_volumes: z.array(z.looseObject({ service: z.string(), target: z.string() })).default([]),
  /** The services that run their `image` although they have a `build`. Absent if there are none. */
  prebuilt: z.array(z.string()).optional(),
  /**
   * True if covey also looks for data in single files and inside mounts of code. Releases of 0.3.0
   * do not have it, so they keep their volumes when they move, fail over or are restored.
   */
  finds_data_files: z.boolean().optional(),
  /**
   * True if a service with a domain stays on the host network. Releases of 0.4.0 do not have it, so
   * they keep their networks when they move, fail over or are restored.
   */
  keeps_host_network: z.boolean().optional(),
  /**
   * True if the proxies reach the app on a network of its own. Releases of 0.5.0 do not have it, so they
   * stay on `cluster_default` when they move or fail over. An app that has it never loses it.
   */
  own_proxy_network: z.boolean().optional(),
  /**
   * True if each writable mount of the project is replicated whole. Releases of 0.5.0 do not have it, so they
   * keep a volume for each data path when they move, fail over or are restored.
   */
  whole_mounts: z.boolean().optional(),
  /** True if a Compose config can be data. Releases of 0.4.0 do not have it. */
  stores_configs: z.boolean().optional(),
  variables: variablesSchema.optional(),
  /** True if `covey app adopt` converted the app. Its volumes then keep the names that they had. */
  adopted: z.boolean().optional(),
  /**
   * True after a rollback to a release from before `covey app adopt`. The data stays in its volumes, and
   * everything else is as in an app without settings.
   */
  data_only: z.boolean().optional(),
  /** With `data_only`: the node ports that stay with HAProxy. */
  forwarded_ports: z.array(z.int()).optional(),
});
export type AppSettings = z.output<typeof appSettingsSchema>;

/** The file of a release directory with its settings. No commit can create a file in `.git`. */
export const RELEASE_SETTINGS_FILE = '.git/covey-settings.json';

/** An app's settings and what else a node needs to apply them to a release. */
export const releaseSettingsSchema = z.object({
  app: z.string(),
  settings: appSettingsSchema,
  /** The tenant who owns the app. */
  owner: z.string().optional(),
  /** Open questions get their default answers. The answers become part of the settings. */
  acceptDefaults: z.boolean().optional(),
  /** The sites that the app's rules restrict. */
  protectedSites: z.array(z.string()).optional(),
  /** True if the settings have a default domain that the app does not serve yet. */
  isDefaultDomainNew: z.boolean().optional(),
  /** For a new preview: the app from which it gets its variables. */
  previewOf: z.string().optional(),
});
export type ReleaseSettings = z.output<typeof releaseSettingsSchema>;

interface RecordFields {
  repo_url: string;
  branch: string;
  owner?: string | null | undefined;
  settings?: AppSettings | null | undefined;
  domains?: readonly string[] | undefined;
  protection?: readonly { site: string; public?: boolean | undefined }[] | null | undefined;
}

/** Returns the settings with which a record's release is fetched, or undefined if it has none. */
export function releaseSettingsOf(
  app: string,
  { settings, owner, domains = [], protection }: Omit<RecordFields, 'repo_url' | 'branch'>,
): ReleaseSettings | undefined {
  if (!settings) return undefined;
  const isDefaultDomainNew = settings.domains.some(
    ({ host, optional }) => optional && !domains.includes(host),
  );
  return {
    app,
    settings,
    ...(owner && { owner }),
    ...(protection?.length ? { protectedSites: restrictedSitesOf(protection) } : {}),
    ...(isDefaultDomainNew && { isDefaultDomainNew }),
  };
}

/** Returns the repository and the branch that an app's code comes from. */
export function gitSourceOf({ repo_url: repo, branch, settings }: Omit<RecordFields, 'owner'>): {
  repo: string;
  branch: string;
} {
  const source = settings?.source;
  return source?.kind === 'git' ? { repo: source.repo, branch: source.branch } : { repo, branch };
}

type OptionalSettings = AppSettings | null | undefined;

/** Whether one commit results in the same compose model with both settings. */
export const isSameSettings = (one: OptionalSettings, other: OptionalSettings): boolean =>
  isDeepStrictEqual(asJson(one), asJson(other));

/** Whether one commit names the same images and builds with both settings. */
export function hasSameImageInputs(one: OptionalSettings, other: OptionalSettings): boolean {
  const inputsOf = (settings: OptionalSettings) => [
    settings?.path ?? '',
    settings?.files ?? [],
    settings?.profiles ?? [],
    settings?.variables?.version ?? '',
  ];
  return isDeepStrictEqual(inputsOf(one), inputsOf(other));
}

/** Removes undefined fields, which stored settings never have. */
const asJson = (settings: OptionalSettings): unknown => JSON.parse(JSON.stringify(settings ?? null));
