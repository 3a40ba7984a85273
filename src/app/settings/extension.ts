import { z } from 'zod';
import { innermostIssues } from '../definition/refine.ts';
import { PROJECT_ROWS } from '../description/release-rows.ts';
import { APP_SETTINGS, type Description, SETTING_ROWS, settingsShape } from '../description/table.ts';
import { parseDomain } from './domain.ts';
import type { DomainSetting, PathSetting, PathUse } from './settings.ts';

const shape = {
  name: z
    .string()
    .min(1)
    .nullish()
    .describe('The name of the app at the first `covey up`. The default is the name of the directory.'),
  ...settingsShape((row) => row.compose),
  slave: APP_SETTINGS.master.schema.nullish().describe('Another name for `replica`.'),
};

/** The schema of `x-covey` in a compose file. The JSON Schema for editors is generated from it. */
export const coveyExtensionSchema = z
  .strictObject(shape)
  .describe('Settings for covey. Docker Compose ignores this key.');

export type CoveyExtension = z.output<typeof coveyExtensionSchema>;

/** Validates all of `x-covey`. Returns one line for each problem, and then no values. */
export function parseCoveyExtension(xCovey: unknown): { extension: CoveyExtension; problems: string[] } {
  const { data = {}, error } = coveyExtensionSchema.safeParse(xCovey ?? {});
  const problems = (error?.issues ?? [])
    .flatMap(innermostIssues)
    .map(({ path, message }) => `x-covey: ${path.length === 0 ? '' : `${path.join('.')}: `}${message}`);
  return { extension: data, problems };
}

/** The keys that only an app with settings applies. */
const SETTINGS_KEYS = [
  'name',
  ...Object.keys(PROJECT_ROWS),
  'variables',
  'limits',
  'master',
  'replica',
  'slave',
];

/** Returns the keys of a valid `x-covey` that are set and take effect only in an app with settings. */
export const declaredSettingKeys = (extension: CoveyExtension): string[] =>
  Object.entries(extension).flatMap(([key, value]) =>
    SETTINGS_KEYS.includes(key) && [value ?? []].flat().length > 0 ? key : [],
  );

/** Returns the settings in a valid `x-covey` that a record remembers. */
export const declaredDescriptionOf = (extension: CoveyExtension): Description =>
  Object.fromEntries(
    SETTING_ROWS.flatMap(({ key, compose }) =>
      compose !== 'first-deploy' && (extension[key] ?? null) !== null ? [[key, extension[key]]] : [],
    ),
  );

const PATH_KEYS = {
  data: 'data',
  cache: 'cache',
  host: 'host-paths',
  release: 'release-paths',
} as const satisfies Record<PathUse, string>;

/** The settings under `x-covey` in the form of stored ones, which take precedence. */
export type DeclaredSettings = Omit<CoveyExtension, 'domains'> & {
  domains: DomainSetting[];
  paths: PathSetting[];
};

/** Returns the settings under `x-covey` without the invalid ones, which `describeRelease` reports. */
export function declaredSettings(xCovey: unknown): DeclaredSettings {
  const entries = Object.entries(shape).map(([key, schema]) => [
    key,
    schema.safeParse(Object(xCovey)[key]).data,
  ]);
  const declared: CoveyExtension = Object.fromEntries(entries);
  const uses = Object.keys(PATH_KEYS) as PathUse[];
  return {
    ...declared,
    domains: (declared.domains ?? []).map(parseDomain),
    paths: uses.flatMap((use) => (declared[PATH_KEYS[use]] ?? []).map((path) => ({ path, use }))),
  };
}
