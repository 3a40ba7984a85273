import { posix } from 'node:path';
import { CoveyError } from '../../lib/errors.ts';
import { COMMIT_HASH, SERVICE_NAME, TEMPLATE_NAME } from '../../lib/input-rules.ts';
import { normaliseRepo } from '../identity.ts';
import { isPushedRepo } from '../pushed.ts';
import { domainAddress, formatDomain, parseDomain } from './domain.ts';
import {
  type AppSettings,
  type AppSource,
  appSettingsSchema,
  type DomainSetting,
  type PathSetting,
  pathSettingSchema,
} from './settings.ts';
import { parseUploadOrigins } from './upload-origin.ts';

/** The fields of `UpRequest` that change settings. An absent field changes nothing. */
export interface SettingsChange {
  source?: SourceFields | null | undefined;
  project?: ProjectFields | null | undefined;
  addDomains?: readonly string[] | undefined;
  removeDomains?: readonly string[] | undefined;
  paths?: readonly PathFields[] | undefined;
  unpublish?: readonly number[] | undefined;
  publish?: readonly number[] | undefined;
  ignoreLabels?: readonly string[] | undefined;
  startFirst?: readonly string[] | undefined;
}

interface SourceFields {
  upload?: string | undefined;
  envInBuilds?: boolean | undefined;
  origins?: readonly object[] | undefined;
  template?: Partial<Record<'catalog' | 'name' | 'commit', string | undefined>> | null | undefined;
  repo?: string | undefined;
  branch?: string | undefined;
}

interface PathFields {
  path?: string | undefined;
  use?: string | undefined;
  inferred?: boolean | undefined;
  file?: string | undefined;
}

interface ProjectFields {
  path?: string | undefined;
  files?: readonly string[] | undefined;
  profiles?: readonly string[] | undefined;
}

export const MAX_CLOSED_PORTS = 200;

/** The settings are stored in the record and in each entry of the release list, in Consul. */
const MAX_COUNTS = {
  'compose files': 20,
  profiles: 50,
  domains: 100,
  paths: 200,
  'closed ports': MAX_CLOSED_PORTS,
  'ignored labels': 200,
  'start-first services': 50,
} as const;
const MAX_PATH_CHARS = 500;

/** Compose's rule for profile names, which also accepts `*` for all profiles. */
const PROFILE = /^([A-Za-z0-9][\w.-]{0,99}|\*)$/;

const invalid = (message: string, hint: string) => new CoveyError('invalid', message, { hint });
const quote = (text: string): string => JSON.stringify(text.slice(0, 200));

/**
 * Returns the settings with a request's changes applied. The variables stay the same.
 * @param current undefined for an app without settings
 * @throws CoveyError `invalid`, or `not-found` if a domain to remove does not exist
 */
export function changeSettings(current: AppSettings | undefined, change: SettingsChange): AppSettings {
  const before = current ?? appSettingsSchema.parse({});
  return {
    ...before,
    ...(change.source && { source: parseSource(change.source) }),
    ...(change.project && parseProject(change.project)),
    domains: changeDomains(before.domains, change),
    paths: changePaths(before.paths, change.paths ?? []),
    unpublished: changeClosedPorts(before.unpublished, change),
    ...(change.ignoreLabels?.length && { ignored_labels: changeIgnoredLabels(before, change.ignoreLabels) }),
    ...(change.startFirst?.length && { start_first: changeStartFirst(before, change.startFirst) }),
  };
}

/** The fields of `SettingsReply` that describe stored settings. */
interface SettingsFields extends Pick<SettingsChange, 'source' | 'project' | 'paths'> {
  domains?: readonly string[] | undefined;
  defaultDomain?: string | undefined;
  unpublished?: readonly number[] | undefined;
  variables?: readonly { name?: string | undefined; file?: string | undefined }[] | undefined;
  variablesVersion?: string | undefined;
  imageVolumes?: readonly { service?: string | undefined; target?: string | undefined }[] | undefined;
  adopted?: boolean | undefined;
  ignoredLabels?: readonly string[] | undefined;
  startFirst?: readonly string[] | undefined;
}

/** Returns the settings that a reply to the `Settings` call describes. */
export function settingsOfReply(reply: SettingsFields): AppSettings {
  const { source, project, domains = [], defaultDomain = '', variables = [], variablesVersion } = reply;
  const chosen = domains.map(parseDomain).filter((domain) => formatDomain(domain) !== defaultDomain);
  return appSettingsSchema.parse({
    ...(source && { source: sourceOf(source) }),
    path: project?.path,
    files: project?.files,
    profiles: project?.profiles,
    domains: [...(defaultDomain === '' ? [] : [optionalDomain(defaultDomain)]), ...chosen],
    unpublished: reply.unpublished,
    paths: reply.paths?.map(({ path, use, inferred, file }) => ({
      path,
      use,
      ...(inferred && { inferred }),
      ...(file && { file }),
    })),
    image_volumes: reply.imageVolumes,
    ...(variablesVersion && { variables: { version: variablesVersion, names: variables } }),
    ...(reply.ignoredLabels?.length && { ignored_labels: reply.ignoredLabels }),
    ...(reply.startFirst?.length && { start_first: reply.startFirst }),
    ...(reply.adopted && { adopted: true }),
  });
}

/**
 * Returns the settings of a new app with the domain `host` (NAME.BASE), unless they have a domain.
 * That domain is optional: it is not served if the compose file declares sites or has no web port.
 */
export function withDefaultDomain(settings: AppSettings, host: string): AppSettings {
  return settings.domains.length > 0 ? settings : { ...settings, domains: [optionalDomain(host)] };
}

const optionalDomain = (host: string): DomainSetting => ({ ...parseDomain(host), optional: true });

function sourceOf({
  upload = '',
  repo = '',
  branch = '',
  envInBuilds,
  origins = [],
  template,
}: SourceFields): AppSource {
  if (upload !== '')
    return {
      kind: 'upload',
      commit: upload,
      ...(envInBuilds && { env_in_builds: true }),
      ...(origins.length > 0 && { origins: parseUploadOrigins(origins) }),
      ...(template && { template: parseTemplateOrigin(template) }),
    };
  return { kind: 'git', repo: normaliseRepo(repo), branch: branch.trim() };
}

function parseTemplateOrigin({
  catalog = '',
  name = '',
  commit = '',
}: NonNullable<SourceFields['template']>) {
  if (TEMPLATE_NAME.test(catalog) && TEMPLATE_NAME.test(name) && COMMIT_HASH.test(commit))
    return { catalog, name, commit };
  throw invalid(
    "The upload's template is not valid.",
    'Use the names and the commit from the `Template` call.',
  );
}

function parseSource(fields: SourceFields): AppSource {
  const source = sourceOf(fields);
  if (source.kind === 'upload') {
    if (COMMIT_HASH.test(source.commit)) return source;
    throw invalid(
      `The upload ${quote(source.commit)} is not a full commit hash.`,
      'Use the commit that was sent with the `Push` call.',
    );
  }
  if (source.repo === '' || source.branch === '')
    throw invalid(
      'A git source needs a repository URL and a branch.',
      'Run `covey up URL --branch BRANCH`, or upload a directory with `covey up DIR`.',
    );
  // These commits belong to the app that they were pushed for, and are deleted with it.
  if (isPushedRepo(source.repo))
    throw invalid(
      `${source.repo} cannot be the source of an app, because it is not on a git server.`,
      'Upload the directory with `covey up DIR`.',
    );
  return source;
}

function parseProject(project: ProjectFields): Pick<AppSettings, 'path' | 'files' | 'profiles'> {
  const { files = [], profiles = [] } = project;
  assertCount('compose files', files);
  assertCount('profiles', profiles);
  const directory = pathInSource('project directory', project.path || '.', '');
  const path = directory === '.' ? '' : directory;
  const badProfile = profiles.find((profile) => !PROFILE.test(profile));
  if (badProfile !== undefined)
    throw invalid(
      `${quote(badProfile)} is not a valid profile name.`,
      'Use at most 100 letters, digits, ".", "_" and "-", starting with a letter or a digit.',
    );
  return {
    path,
    files: [...new Set(files.map((file) => pathInSource('compose file', file, path)))],
    profiles: [...new Set(profiles)],
  };
}

/** Returns the normalized form of a path that is relative to `base`, a directory of the source. */
function pathInSource(subject: string, text: string, base: string): string {
  assertPathText(subject, text);
  const path = posix.normalize(text).replace(/(?<=.)\/$/, '');
  const parts = posix.join(base, path).split('/');
  if (posix.isAbsolute(path) || parts.includes('..'))
    throw invalid(
      `The ${subject} ${quote(text)} is outside the source.`,
      'Use a relative path that stays inside the uploaded directory or the repository.',
    );
  if (parts.includes('.git'))
    throw invalid(`The ${subject} ${quote(text)} is inside .git.`, 'Use a path of the project.');
  // `./-x` has become `-x`.
  assertPathText(subject, path);
  return path;
}

function assertPathText(subject: string, text: string): void {
  if (text !== '' && text.length <= MAX_PATH_CHARS && !/^-|\p{Cc}/u.test(text)) return;
  throw invalid(
    `The ${subject} ${quote(text)} is not valid.`,
    `Use 1 to ${MAX_PATH_CHARS} characters, without control characters or a leading "-".`,
  );
}

function changeDomains(
  current: readonly DomainSetting[],
  { addDomains = [], removeDomains = [] }: SettingsChange,
): DomainSetting[] {
  assertCount('domains', addDomains);
  assertCount('domains', removeDomains);
  const domains = new Map(current.map((domain) => [domainAddress(domain), domain]));
  const addresses = [...domains.keys()];
  for (const address of removeDomains.map((text) => domainAddress(parseDomain(text)))) {
    if (!addresses.includes(address)) throw unknownDomainError(address, addresses);
    domains.delete(address);
  }
  const added = addDomains.map(parseDomain);
  assertNoContradiction(added.map((domain) => [domainAddress(domain), formatDomain(domain)]));
  for (const domain of added) domains.set(domainAddress(domain), domain);
  return assertCount('domains', [...domains.values()]);
}

function unknownDomainError(address: string, addresses: readonly string[]): CoveyError {
  const stored = addresses.length === 0 ? 'They have no domain.' : `They have ${addresses.join(', ')}.`;
  return new CoveyError('not-found', `The app's settings do not have the domain ${address}. ${stored}`, {
    hint: 'If the compose file declares the domain, remove it there and run `covey up`.',
  });
}

function changePaths(current: readonly PathSetting[], fields: readonly PathFields[]): PathSetting[] {
  const requested = assertCount('paths', fields).map(parsePath);
  const chosen = requested.filter(({ inferred }) => !inferred);
  assertNoContradiction(chosen.map(({ path, use }) => [path, use]));
  const paths = new Map(current.map((each) => [each.path, each]));
  for (const each of chosen) {
    const file = each.use === 'data' ? paths.get(each.path)?.file : undefined;
    paths.set(each.path, { ...(file && { file }), ...each });
  }
  // An inferred use never replaces a choice.
  for (const each of requested) if (!paths.has(each.path)) paths.set(each.path, each);
  // Releases add their data paths, which must never make a request without paths fail.
  return requested.length === 0 ? [...paths.values()] : assertCount('paths', [...paths.values()]);
}

function parsePath({ path = '', use = '', inferred, file }: PathFields): PathSetting {
  assertPathText('path', path);
  const { data } = pathSettingSchema.safeParse({
    path: normalizeSettingPath(path),
    use,
    ...(file && { file }),
  });
  if (data === undefined)
    throw invalid(
      `${quote(use)} is not a valid use for the path ${path}.`,
      'Use "data", "cache", "host" or "release".',
    );
  if (!inferred) return data;
  if (data.use === 'data') return { ...data, inferred };
  throw invalid(`The use ${quote(use)} of ${path} cannot be inferred.`, 'Omit `inferred`, or use "data".');
}

/** Removes redundant slashes and dots. `./data` keeps its prefix, because `data` names a volume. */
function normalizeSettingPath(text: string): string {
  if (!/^(\/|\.\.?(\/|$))/.test(text)) return text.replace(/(?<=[^:])\/+$/, '');
  const path = posix.normalize(text).replace(/(?<=.)\/$/, '');
  return /^(\/|\.\.?(\/|$))/.test(path) ? path : `./${path}`;
}

function changeClosedPorts(
  current: readonly number[],
  { unpublish = [], publish = [] }: SettingsChange,
): number[] {
  const all = [...assertCount('closed ports', unpublish), ...assertCount('closed ports', publish)];
  const badPort = all.find((port) => !Number.isInteger(port) || port < 1 || port > 65_535);
  if (badPort !== undefined)
    throw invalid(`${badPort} is not a valid port.`, 'Use a port that the compose file publishes.');
  const both = publish.find((port) => unpublish.includes(port));
  if (both !== undefined)
    throw invalid(`Port ${both} cannot be both opened and closed.`, 'Specify the port only once.');
  const closed = [...new Set([...current, ...unpublish])].filter((port) => !publish.includes(port));
  return assertCount('closed ports', closed).toSorted((a, b) => a - b);
}

/** An empty name resets the list. */
function changeIgnoredLabels(
  { ignored_labels: current = [] }: AppSettings,
  added: readonly string[],
): string[] {
  const names = added.filter((name) => name !== '');
  for (const name of names) assertPathText('label', name);
  return assertCount('ignored labels', [...new Set([...(added.includes('') ? [] : current), ...names])]);
}

/** An empty name resets the list. */
function changeStartFirst({ start_first: current = [] }: AppSettings, added: readonly string[]): string[] {
  const names = added.filter((name) => name !== '');
  const other = names.find((name) => !SERVICE_NAME.test(name));
  if (other !== undefined)
    throw invalid(
      `${quote(other)} is not a valid service name.`,
      'Give `--start-first` one service of the compose file.',
    );
  const all = [...new Set([...(added.includes('') ? [] : current), ...names])];
  return assertCount('start-first services', all).sort();
}

/** Rejects a request that gives one key two different values. */
function assertNoContradiction(entries: readonly (readonly [key: string, value: string])[]): void {
  const last = new Map(entries);
  const [key, value] = entries.find((entry) => last.get(entry[0]) !== entry[1]) ?? [];
  if (key === undefined) return;
  throw invalid(`${key} is specified twice, as "${value}" and as "${last.get(key)}".`, 'Remove one of them.');
}

/** Returns the items if there are not too many. */
function assertCount<T extends readonly unknown[]>(subject: keyof typeof MAX_COUNTS, items: T): T {
  if (items.length <= MAX_COUNTS[subject]) return items;
  throw invalid(
    `An app can have at most ${MAX_COUNTS[subject]} ${subject}, and this request results in ${items.length}.`,
    `Specify fewer ${subject}.`,
  );
}
