import { z } from 'zod';
import { warningDetailsSchema } from '../../lib/warning-schema.ts';
import type { ProjectModel } from '../compose/model.ts';
import { mapModelStrings, unescapeText } from '../definition/model-text.ts';
import { dataFileFormatSchema, pathSettingSchema } from './settings.ts';

/** The key under which `applySettings` stores its summary in the model that it returns. */
export const SUMMARY_KEY = 'x-covey-summary';

/** Compose prints null for an empty list in a pinned file. */
const listOf = <T extends z.ZodType>(item: T) =>
  z
    .array(item)
    .nullish()
    .transform((items) => items ?? []);

const siteSchema = z.object({ url: z.string(), service: z.string(), port: z.int() });

/** A label of another proxy that affects a site, unless the user has chosen to ignore it. */
const siteLabelSchema = z.object({
  /** The domain with its upstream, as for `--domain`. */
  domain: z.string(),
  /** The `HOST[/PATH]` that the label affects. */
  site: z.string(),
  label: z.string(),
  /** True if the label may restrict access. */
  restricts: z.boolean(),
  applied: z.boolean(),
  /** The prefix that the label removes from the path. */
  strips: z.string().optional(),
});
export type SiteLabel = z.output<typeof siteLabelSchema>;

const portSchema = z.object({
  service: z.string(),
  /** The port or range on the nodes, and in the container. */
  published: z.string(),
  target: z.string(),
  protocol: z.string(),
  /** `site`: the port is not opened, because a domain leads to it. `closed`: it is not opened. */
  reach: z.enum(['every-node', 'master', 'loopback', 'site', 'closed']),
});
export type SummaryPort = z.output<typeof portSchema>;

/** `isLinked`: a link replaces the file in the release. `isMounted`: a service mounts the file itself. */
export const dataFileSchema = z.object({
  format: dataFileFormatSchema,
  isLinked: z.boolean(),
  isMounted: z.boolean(),
});

const pathSchema = z.object({
  /** The path as `PathSetting` spells it. */
  path: z.string(),
  /** Each mount of it, as `SERVICE:/PATH`. */
  mounts: listOf(z.string()),
  protection: z.enum(['replicated', 'code', 'per-node', 'cache', 'release', 'host', 'external', 'undecided']),
  /** True if the path holds data that a deploy, a move or a failover would leave behind. */
  unprotected: z.boolean(),
  /** The full name of the volume that stores it. */
  volume: z.string().optional(),
  /** Its path in that volume. Absent if it is the whole volume. */
  part: z.string().optional(),
  /** For `code`, which is replicated and which deploys update: the path relative to the root of the source. */
  source: z.string().optional(),
  /** The directory that fills the volume when it is created, relative to the root of the source. */
  seed: z.string().optional(),
  /** True if that directory is missing or has no files. It may still determine the volume's owner. */
  seedIsEmpty: z.boolean().optional(),
  /** Set if the path is a single file with data. `seed` is then that file. */
  file: dataFileSchema.optional(),
});
export type SummaryPath = z.output<typeof pathSchema>;

/** A decision that the user has to make before the app can be deployed. */
const questionSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('upstream'),
    /** `HOST[/PATH]`. */
    domain: z.string(),
    /** The most likely one comes first. */
    candidates: listOf(z.object({ service: z.string(), port: z.int() })),
  }),
  z.object({ kind: z.literal('host-path'), path: z.string(), mounts: listOf(z.string()) }),
]);
export type SettingsQuestion = z.output<typeof questionSchema>;

/** A way in which the app differs from its project under `docker compose up`. */
const differenceSchema = z.object({
  /** A key of `COMPOSE_DIFFERENCES`, possibly of a newer version. */
  id: z.string(),
  /** The affected services, networks, volumes or variables. Empty if it affects the whole project. */
  subjects: listOf(z.string()),
  message: z.string(),
  fix: z.string(),
});
export type SummaryDifference = z.output<typeof differenceSchema>;

/** The effects of an app's settings on its compose project. */
export const appSummarySchema = z.object({
  services: listOf(
    z.object({
      name: z.string(),
      image: z.string(),
      built: z.boolean(),
      prefersImage: z.boolean().optional(),
    }),
  ),
  sites: listOf(siteSchema),
  ports: listOf(portSchema),
  paths: listOf(pathSchema),
  /** Values for `--domain` that the labels or variables of another proxy suggest. */
  suggestedDomains: listOf(z.string()),
  siteLabels: listOf(siteLabelSchema),
  /** Everything that a node must provide, such as `the network front`. */
  needs: listOf(z.string()),
  differences: listOf(differenceSchema),
  /** The variables for which Compose would consult the shell. */
  usedVariables: listOf(z.string()),
  /** The variables that are set by name, and that reach no service, each as `[SERVICE:]NAME`. */
  unusedVariables: listOf(z.string()),
  /** The variable that is the complete value of a service's `POSTGRES_DB`, or of a similar `name`. */
  databaseVariables: listOf(z.object({ service: z.string(), name: z.string(), variable: z.string() })),
  questions: listOf(questionSchema),
  /** The variables that have no value and no default. */
  missingVariables: listOf(z.string()),
  /** Complete sentences about faults that prevent a deploy, including one for each question. */
  problems: listOf(z.string()),
  warnings: warningDetailsSchema,
  /** The paths that the user has assigned to the release or to a cache. */
  disposablePaths: listOf(z.string()),
  /** The services that the settings mark for start-first. */
  startFirst: listOf(z.string()),
  /** The value of `paths` in the settings from this release on. */
  resolvedPaths: listOf(pathSettingSchema),
});
export type AppSummary = z.output<typeof appSummarySchema>;

/** Returns the summary in a model, or undefined if no settings were applied to it. */
export function summaryOf(model: ProjectModel | undefined): AppSummary | undefined {
  return appSummarySchema.safeParse(model?.[SUMMARY_KEY]).data;
}

/** Returns the paths in the summary of a model in which `$` is escaped, such as a pinned one. */
export const summaryPathsOf = (model: ProjectModel | undefined): SummaryPath[] =>
  mapModelStrings(summaryOf(model)?.paths ?? [], unescapeText);
