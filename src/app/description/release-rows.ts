// The settings that belong to a release. They are stored in the record's `settings`.

import { z } from 'zod';
import { CATALOG_PREFIX, templateIdOf } from '../../lib/catalog.ts';
import { rehearsalExtension } from '../definition/allowed-hosts.ts';
import { backupExtension } from '../definition/backup.ts';
import { cronExtension } from '../definition/cron.ts';
import { portExtension, refineWith } from '../definition/refine.ts';
import { takeoverExtension } from '../definition/takeover.ts';
import { isPushedRepo } from '../pushed.ts';
import { changeSettings, type SettingsChange } from '../settings/change.ts';
import { domainAddress, formatDomain, parseDomain } from '../settings/domain.ts';
import { limitsSchema } from '../settings/limits.ts';
import { type AppSettings, appSettingsSchema, gitSourceOf, type PathUse } from '../settings/settings.ts';
import { type AppState, defineSetting, HIDDEN, type SettingRow, unlessEmpty, withFields } from './row.ts';

const texts = z.array(z.string().min(1));

const settingsOf = ({ record }: AppState): AppSettings => record.settings ?? appSettingsSchema.parse({});

/** Empties some fields of the settings, and fills them again with a change that is validated. */
const replace = (state: AppState, emptied: Partial<AppSettings>, change: SettingsChange): AppState =>
  withFields(state, { settings: changeSettings({ ...settingsOf(state), ...emptied }, change) });

const withProject = (state: AppState, project: NonNullable<SettingsChange['project']>): AppState =>
  replace(state, {}, { project: { ...settingsOf(state), ...project } });

const repositoryOf = ({ record }: AppState) =>
  isPushedRepo(gitSourceOf(record).repo) || record.settings?.source?.kind === 'upload'
    ? undefined
    : gitSourceOf(record);

export const SOURCE_ROWS = {
  source: defineSetting({
    help: 'A directory, the URL of a git repository, or catalog:NAME.',
    example: './shop',
    guide: 'up',
    lifetime: 'release',
    schema: z.string().min(1),
    read: (state) => {
      const { source } = settingsOf(state);
      const template = source?.kind === 'upload' && source.template;
      return template ? `${CATALOG_PREFIX}${templateIdOf(template)}` : repositoryOf(state)?.repo;
    },
    conceal: (url) => url.replace(/^(https?:\/\/|\w+:\/\/(?=[^/@]*:))[^/]*@/i, `$1${HIDDEN}@`),
  }),
  branch: defineSetting({
    help: 'The branch or tag of a git source.',
    example: 'main',
    guide: 'deploy-from-git',
    lifetime: 'release',
    flag: [
      '--branch <name>',
      "deploy this branch or tag of the URL (default: the repository's default branch)",
    ],
    schema: z.string().min(1),
    read: (state) => repositoryOf(state)?.branch,
  }),
  path: defineSetting({
    help: 'The directory of the compose project in the source.',
    example: 'deploy',
    guide: 'up',
    lifetime: 'release',
    flag: [
      '--path <dir>',
      'use the compose project in this subdirectory of the source (default: that of the first `--file`)',
    ],
    schema: z.string().min(1),
    read: (state) => settingsOf(state).path || undefined,
    write: (state, path = '') => withProject(state, { path }),
  }),
  files: defineSetting({
    help: "The compose files, relative to the project's directory.",
    example: '[compose.yaml, compose.prod.yaml]',
    guide: 'up',
    lifetime: 'release',
    flag: ['-f, --file <file>', 'use this compose file (repeatable)'],
    schema: texts,
    read: (state) => unlessEmpty(settingsOf(state).files),
    write: (state, files = []) => withProject(state, { files }),
    // Their order matters.
    itemsOf: (files) => [[files.join(' '), files]],
  }),
};

const listRow = <Value>(row: Omit<SettingRow<Value>, 'lifetime' | 'compose'>) =>
  defineSetting<Value>({ ...row, lifetime: 'release', compose: 'default' });

function pathRow(use: PathUse, row: Pick<SettingRow, 'help' | 'example' | 'flag'>) {
  return listRow({
    ...row,
    guide: 'data',
    schema: texts,
    read: (state) =>
      unlessEmpty(
        settingsOf(state).paths.flatMap((each) => (each.use === use && !each.inferred ? each.path : [])),
      ),
    write: (state, wanted = []) => {
      const { paths } = settingsOf(state);
      // A path that has been data stays data until it gets another use.
      const others = paths.flatMap((each) =>
        each.use !== use ? each : use === 'data' ? { ...each, inferred: true } : [],
      );
      // A release stores the directory `data` as `./data`.
      const spelled = (path: string) => paths.find((each) => each.path === `./${path}`)?.path ?? path;
      return replace(
        state,
        { paths: others },
        { paths: wanted.map((path) => ({ path: spelled(path), use })) },
      );
    },
  });
}

function withDomains(state: AppState, wanted: string[] | undefined): AppState {
  const { domains: current } = settingsOf(state);
  const defaultDomain = current.filter(({ optional }) => optional);
  const isDefault = (text: string) => defaultDomain.some((each) => formatDomain(each) === text);
  const keepsDefault = !wanted || wanted.some(isDefault);
  const addDomains = wanted?.filter((text) => !isDefault(text));
  const changed = replace(state, { domains: keepsDefault ? defaultDomain : [] }, { addDomains });
  // The rules in the same change may name the new hosts.
  const hosts = settingsOf(changed).domains.flatMap(({ host, optional }) => (optional ? [] : host));
  return withFields(changed, { domains: [...new Set([...state.record.domains, ...hosts])] });
}

export const PROJECT_ROWS = {
  profiles: listRow({
    help: 'The compose profiles to enable.',
    example: '[search]',
    guide: 'up',
    flag: ['--profile <name>', 'enable this compose profile; "" for none (repeatable)'],
    schema: texts,
    read: (state) => unlessEmpty(settingsOf(state).profiles),
    write: (state, profiles = []) => withProject(state, { profiles }),
  }),
  domains: listRow({
    help: 'The domains of the app, each as HOST[/PATH][=SERVICE[:PORT]]. With `[]`, it gets no default domain.',
    example: '[shop.example.com, "shop.example.com/api=api:3000"]',
    guide: 'domains',
    flag: ['--domain <domain>', 'serve the app at HOST[/PATH][=SERVICE:PORT] (repeatable)'],
    schema: z.array(z.string().superRefine(refineWith(parseDomain))),
    read: (state) => {
      const { domains } = settingsOf(state);
      const served = domains.filter(
        (each) => !each.optional || state.record.domains.includes(domainAddress(each)),
      );
      // Without the empty list, a new app from this description would be served under the base domain.
      return state.record.settings && domains.length === 0 ? [] : unlessEmpty(served.map(formatDomain));
    },
    write: withDomains,
  }),
  unpublish: listRow({
    help: 'Published ports that are not opened on any node.',
    example: '[5432]',
    guide: 'publish-port',
    flag: ['--unpublish <port>', 'close this published port (repeatable)'],
    schema: z.array(portExtension),
    read: (state) => unlessEmpty(settingsOf(state).unpublished),
    write: (state, unpublish) => replace(state, { unpublished: [] }, { unpublish }),
  }),
  'ignore-labels': listRow({
    help: "Labels of another proxy that the app's sites do without.",
    example: '[traefik.http.routers.web.middlewares=gzip@file]',
    guide: 'existing-proxy',
    flag: ['--ignore-label <name>', 'serve the sites without this proxy label; "" for none (repeatable)'],
    schema: texts,
    read: (state) => unlessEmpty(settingsOf(state).ignored_labels),
    write: (state, labels = []) => replace(state, {}, { ignoreLabels: ['', ...labels] }),
  }),
  'start-first': listRow({
    help: 'Services whose new container starts before the old one stops.',
    example: '[web]',
    guide: 'zero-downtime',
    flag: [
      '--start-first <service>',
      'start a new container of this service before the old one stops; "" for none (repeatable)',
    ],
    schema: texts,
    read: (state) => unlessEmpty(settingsOf(state).start_first),
    write: (state, services = []) => replace(state, {}, { startFirst: ['', ...services] }),
  }),
  data: pathRow('data', {
    help: 'Mounted paths to store in replicated volumes, such as ./data or /srv/media.',
    example: '[./data]',
    flag: ['--data <path>', 'store this mounted path in a replicated volume (repeatable)'],
  }),
  cache: pathRow('cache', {
    help: 'Volumes and mounted paths that are not replicated, moved or backed up.',
    example: '[redis]',
    flag: ['--cache <path>', 'do not replicate or back up this volume or path (repeatable)'],
  }),
  'host-paths': pathRow('host', {
    help: 'Mounted paths that stay paths on the node. Their data is not protected.',
    example: '[/mnt/nas]',
    flag: ['--host-path <path>', 'leave this mounted path on the node, unprotected (repeatable)'],
  }),
  'release-paths': pathRow('release', {
    help: 'Mounted paths with code or configuration, which each release replaces.',
    example: '[./config]',
    flag: ['--release-path <path>', 'replace this mounted path with each deploy (repeatable)'],
  }),
};

/** Defines a setting that a release reads from `x-covey`. A stored value replaces that key. */
function overrideRow<Key extends string, Value>(
  key: Key,
  row: Pick<SettingRow<Value>, 'help' | 'example' | 'guide' | 'schema'>,
) {
  const defined = listRow<Value>({
    ...row,
    read: (state) => settingsOf(state).overrides?.[key] as Value | undefined,
    write: (state, value) => {
      const { overrides: { [key]: _, ...others } = {}, ...settings } = settingsOf(state);
      const overrides = unlessEmpty({ ...others, ...(value !== undefined && { [key]: value }) });
      // `declared` has the value that was stored, and the compose file's own is unknown until the deploy.
      const declared = { ...state.record.declared, [key]: undefined };
      return withFields(state, { settings: { ...settings, ...(overrides && { overrides }) }, declared });
    },
  });
  return { [key]: defined } as Record<Key, SettingRow<Value>>;
}

export const OVERRIDE_ROWS = {
  ...overrideRow('backup', {
    help: "Backup settings that override the cluster's.",
    example: '{ every: 6h, keep: "1d:1w:4w" }',
    guide: 'backups',
    schema: backupExtension,
  }),
  ...overrideRow('limits', {
    help: "Limits for each container, and for the app's data. They replace those of the compose file.",
    example: '{ memory: 1G, cpus: 2, disk: 20G }',
    guide: 'limits',
    schema: limitsSchema,
  }),
  ...overrideRow('cron', {
    help: 'Cron jobs, by name.',
    example: '{ cleanup: { schedule: "0 3 * * *", command: bin/cleanup } }',
    guide: 'cron-jobs',
    schema: cronExtension,
  }),
  ...overrideRow('rehearsal', {
    help: 'Settings for the copy on which a release is rehearsed.',
    example: '{ allow-hosts: [api.example.com] }',
    guide: 'rehearsals',
    schema: rehearsalExtension,
  }),
  ...overrideRow('shared', {
    help: 'External volumes that other apps may also write to.',
    example: '[media]',
    guide: 'data',
    schema: z.array(z.string()),
  }),
  ...overrideRow('scripts', {
    help: "The service in whose container a tenant's update.sh and post_migrate.sh run.",
    example: 'web',
    guide: 'deploy-scripts',
    schema: z.string(),
  }),
  ...overrideRow('takeover', {
    help: 'Enables automatic failover in every case, also in a cluster that is too small for it.',
    example: '{ max-age: 1h }',
    guide: 'failover',
    schema: takeoverExtension,
  }),
};
