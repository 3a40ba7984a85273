import { z } from 'zod';
import { rehearsalExtension } from '../definition/allowed-hosts.ts';
import { backupExtension } from '../definition/backup.ts';
import { cronExtension, updateExtension } from '../definition/cron.ts';
import { followExtension } from '../definition/following.ts';
import { refineWith } from '../definition/refine.ts';
import { takeoverExtension } from '../definition/takeover.ts';
import { parseDomain } from './domain.ts';
import type { DomainSetting, PathSetting, PathUse } from './settings.ts';

const PORT_ERROR = 'must be a port from 1 to 65535';

/** A port from a variable is a string. */
const port = z
  .union([z.int(), z.string().regex(/^\d+$/, { error: PORT_ERROR })], { error: PORT_ERROR })
  .refine((value) => Number(value) > 0 && Number(value) < 65_536, { error: PORT_ERROR });

const optionalText = (description: string) => z.string().min(1).nullish().describe(description);
const optionalList = (description: string) => z.array(z.string().min(1)).nullish().describe(description);

/** The keys that only an app with settings applies. */
const settingsKeys = z.object({
  name: optionalText(
    'The name of the app at the first `covey up`. The default is the name of the directory.',
  ),
  domains: z
    .array(z.string().superRefine(refineWith(parseDomain)))
    .nullish()
    .describe('The domains of the app, each as HOST[/PATH][=SERVICE[:PORT]].'),
  unpublish: z.array(port).nullish().describe('Published ports that are not opened on any node.'),
  data: optionalList('Mounted paths to store in replicated volumes, such as ./data or /srv/media.'),
  cache: optionalList('Volumes and mounted paths that are not replicated, moved or backed up.'),
  'host-paths': optionalList('Mounted paths that stay paths on the node. Their data is not protected.'),
  'release-paths': optionalList('Mounted paths with code or configuration, which each release replaces.'),
  profiles: optionalList('The compose profiles to enable.'),
  master: optionalText('The node that runs the app after the first `covey up`.'),
  slave: optionalText('The replica after the first `covey up`.'),
});

/** The schema of `x-covey` in a compose file. The JSON Schema for editors is generated from it. */
export const coveyExtensionSchema = z
  .strictObject({
    ...settingsKeys.shape,
    takeover: takeoverExtension
      .nullish()
      .describe('Enables automatic takeover (failover) by the replica if the master is unreachable.'),
    shared: z.array(z.string()).nullish().describe('External volumes that other apps may also write to.'),
    cron: cronExtension.nullish().describe('Cron jobs, by name.'),
    update: updateExtension.nullish().describe('The schedule for image updates.'),
    follow: followExtension
      .optional()
      .describe('Deploys new commits automatically: `true`, or a mapping of options.'),
    backup: backupExtension.nullish().describe("Backup settings that override the cluster's."),
    rehearsal: rehearsalExtension
      .nullish()
      .describe('Settings for the copy on which a release is rehearsed.'),
    scripts: z
      .string()
      .nullish()
      .describe("The service in whose container a tenant's update.sh and post_migrate.sh run."),
  })
  .describe('Settings for covey. Docker Compose ignores this key.');

export type CoveyExtension = z.output<typeof coveyExtensionSchema>;

/** Validates all of `x-covey`. Returns one line for each problem, and then no values. */
export function parseCoveyExtension(xCovey: unknown): { extension: CoveyExtension; problems: string[] } {
  const { data = {}, error } = coveyExtensionSchema.safeParse(xCovey ?? {});
  const problems = (error?.issues ?? []).map(
    ({ path, message }) => `x-covey: ${path.length === 0 ? '' : `${path.join('.')}: `}${message}`,
  );
  return { extension: data, problems };
}

/** Returns the keys of a valid `x-covey` that are set and take effect only in an app with settings. */
export const declaredSettingKeys = (extension: CoveyExtension): string[] =>
  settingsKeys.keyof().options.filter((key) => (extension[key]?.length ?? 0) > 0);

/** The app settings that a compose file declares. Stored settings take precedence. */
export interface DeclaredSettings {
  name?: string;
  master?: string;
  slave?: string;
  domains: DomainSetting[];
  unpublished: number[];
  paths: PathSetting[];
  profiles: string[];
}

const PATH_KEYS = {
  data: 'data',
  cache: 'cache',
  host: 'host-paths',
  release: 'release-paths',
} as const satisfies Record<PathUse, string>;

/**
 * Returns the settings under `x-covey`. They are empty if one of them is invalid, which
 * `describeRelease` reports.
 */
export function declaredSettings(xCovey: unknown): DeclaredSettings {
  const declared = settingsKeys.safeParse(xCovey).data ?? {};
  const { name, master, slave } = declared;
  const uses = Object.keys(PATH_KEYS) as PathUse[];
  return {
    ...(name && { name }),
    ...(master && { master }),
    ...(slave && { slave }),
    domains: (declared.domains ?? []).map(parseDomain),
    unpublished: (declared.unpublish ?? []).map(Number),
    paths: uses.flatMap((use) => (declared[PATH_KEYS[use]] ?? []).map((path) => ({ path, use }))),
    profiles: declared.profiles ?? [],
  };
}
