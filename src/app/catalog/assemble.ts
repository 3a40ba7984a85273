// The last step of the formats that are not ordinary compose projects.
import { posix } from 'node:path';
import { dump } from 'js-yaml';
import { asObject, isJsonObject, type JsonObject, objectsIn } from '../../lib/json.ts';
import { referencedNames, splitReferences } from '../definition/interpolation.ts';
import { mapModelStrings, unescapeText } from '../definition/model-text.ts';
import { isOnlyRead, isSingleFile, isSystemPath } from '../settings/data/classify.ts';
import { configPathOf } from '../settings/data/mount-paths.ts';
import {
  type ComposeDocument,
  isVolumeName,
  itemsOf,
  parseMount,
  splitAtColons,
  type WrittenMount,
} from './compose-document.ts';
import { defaultOf } from './expressions.ts';
import { applyImageCorrections } from './image-corrections.ts';
import { createUrlRewriter } from './own-urls.ts';
import { repairPostgresMount } from './services.ts';
import { distinctSites, replaceTraefikLabels, type TemplateSite } from './sites.ts';
import {
  type GeneratedVariable,
  quoteTemplateText,
  type TemplateFile,
  type TemplateProject,
  templateError,
} from './template.ts';

export interface ProjectParts {
  /** Its references are already rewritten. */
  document: ComposeDocument;
  sites: readonly TemplateSite[];
  /** The contents of the mounted files as expressions, by their paths from `mountedPath`. */
  contents: ReadonlyMap<string, string>;
  generated: readonly GeneratedVariable[];
}

/** No template can then write a file that covey or compose would read, such as update.sh or .env. */
const FILES_DIRECTORY = './files';

/**
 * Returns the project's path for a path in a template's directory of files.
 * @throws CoveyError `invalid` if it leaves that directory
 */
export function mountedPath(relative: string): string {
  if (relative.split('/').includes('..'))
    throw templateError(`${quoteTemplateText(relative)} leaves the template's directory.`);
  return `./${posix.join(FILES_DIRECTORY, relative)}`.replace(/\/$/, '');
}

/** Whether a mount with this content is a file. Templates also give directories an empty content. */
export const isMountedFile = (path: string, content: unknown): content is string =>
  typeof content === 'string' && (content !== '' || isSingleFile({ path, kind: 'missing', targets: [] }));

/** Returns the mount with another source, in the short syntax if that loses nothing. */
export function withMountSource(item: unknown, source: string): unknown {
  if (!isJsonObject(item)) return [source, ...splitAtColons(String(item)).slice(1)].join(':');
  if (item.volume || item.bind) return { ...item, source };
  const { target, isReadOnly } = parseMount(item);
  return `${source}:${target}${isReadOnly ? ':ro' : ''}`;
}

/** The parts of a compose file from which an app can learn its address. */
const KEYS_WITH_URLS = /^(services\/[^/]+\/(environment|command|entrypoint|build\/args)|configs)(\/|$)/;

export function assembleProject({ document, sites, generated, ...parts }: ProjectParts): TemplateProject {
  const served = distinctSites(sites);
  const withServedUrls = createUrlRewriter(served, document.services);
  const contents = new Map([...parts.contents].map(([path, text]) => [path, withServedUrls(text)]));
  const {
    version: _version,
    name: _name,
    ...project
  } = mapModelStrings(document, (text, keys) =>
    KEYS_WITH_URLS.test(keys.join('/')) ? withServedUrls(text) : text,
  ) as ComposeDocument;
  const services = Object.values(project.services);
  for (const [name, service] of Object.entries(project.services)) {
    const own = served.filter((site) => site.service === name);
    // A domain that is added later then finds the port.
    const ports = own.map(({ port }) => port);
    if (ports.length > 0) service.expose = [...new Set([...ports, ...itemsOf(service.expose)].map(String))];
    if (service.volumes) service.volumes = itemsOf(service.volumes).map(withUsableSource);
    if (served.length > 0)
      generated = [...generated, ...applyImageCorrections(service, { ...project, contents })];
    repairPostgresMount(service);
    replaceTraefikLabels(service, own);
  }
  const configs = mountContentsAsConfigs(services, contents);
  const mounts = services.flatMap(({ volumes }) => itemsOf(volumes).map(parseMount));
  const extension = {
    domains: served.map(({ host, path, service, port }) => `${host}${path}=${service}:${port}`),
    data: [...new Set(mounts.filter(isHostDataDirectory).map(({ source }) => source)), ...configs.editable],
  };
  const compose = withoutEmptyValues({
    ...project,
    volumes: declaredVolumes(project, mounts),
    configs: { ...asObject(project.configs), ...configs.declared },
    'x-covey': withoutEmptyValues(extension),
  });
  const secrets = objectsIn(Object.values(asObject(project.secrets)));
  const used = new Set(secrets.map(({ environment }) => environment));
  mapModelStrings(compose, (text) => {
    for (const name of referencedNames(text)) used.add(name);
    return text;
  });
  for (const { name, key = '', claims = '' } of generated.toReversed())
    if (used.has(name)) for (const each of referencedNames(`${key} ${claims}`)) used.add(each);
  const files = [...contents]
    .filter(([path]) => !configs.paths.has(path))
    .map(([path, content]) => textFile(path.slice('./'.length), unescapeText(content)));
  return {
    files: [textFile('compose.yaml', dump(compose, { lineWidth: -1 })), ...files],
    generated: generated.filter(({ name }) => used.has(name)),
  };
}

const isScript = (text: string): boolean => text.startsWith('#!');

const textFile = (path: string, text: string): TemplateFile => ({
  path,
  content: Buffer.from(text),
  isExecutable: isScript(text),
});

const withoutEmptyValues = (mapping: JsonObject): JsonObject =>
  Object.fromEntries(
    Object.entries(mapping).filter(
      ([, value]) => typeof value !== 'object' || Object.keys(value ?? {}).length > 0,
    ),
  );

/** Repairs a source that is a variable without a value, or the name of a volume with a slash. */
function withUsableSource(item: unknown): unknown {
  const { source } = parseMount(item);
  if (/^\w[\w.-]*\/[\w./-]*$/.test(source))
    return withMountSource(item, source.replace(/\/$/, '').replaceAll('/', '-'));
  const [reference, ...others] = splitReferences(source);
  if (typeof reference !== 'object' || others.length > 0 || defaultOf(source) !== '') return item;
  return withMountSource(item, `\${${reference.name}:-${mountedPath(reference.name.toLowerCase())}}`);
}

/** Whether a mount is an absolute path that stores the app's data. It becomes a replicated volume. */
function isHostDataDirectory({ source, target, isReadOnly }: WrittenMount): boolean {
  const path = defaultOf(source);
  if (isReadOnly || !path.startsWith('/') || isSystemPath(path)) return false;
  return !isSingleFile({ path, kind: 'missing', targets: [target] });
}

/** Declares all named volumes. A fixed name would make two installations share a volume. */
function declaredVolumes(project: JsonObject, mounts: readonly WrittenMount[]): JsonObject {
  const used = mounts.map(({ source }) => defaultOf(source)).filter(isVolumeName);
  const declared = asObject(project.volumes);
  const entries = [...new Set(used)].map((key) => {
    const { name: _name, external: _external, ...options } = asObject(declared[key]);
    if (Object.values(asObject(options.driver_opts)).every((value) => defaultOf(String(value)) === ''))
      delete options.driver_opts;
    return [key, options];
  });
  return Object.fromEntries(entries);
}

/**
 * Turns the files that contain variables into compose configs, so that no value is part of the source.
 * Returns the configs, the paths that they replace, and the names of those that the app may edit.
 */
function mountContentsAsConfigs(services: readonly JsonObject[], contents: ReadonlyMap<string, string>) {
  const paths = new Set(
    [...contents].flatMap(([path, text]) => (referencedNames(text).length > 0 ? [path] : [])),
  );
  const declared = new Map<string, JsonObject>();
  const editable = new Set<string>();
  const referenceTo = (path: string, target: string, isReadOnly: boolean): JsonObject => {
    const content = contents.get(path) ?? '';
    const source = path.replace(/^\.\//, '').replace(/[^\w.-]/g, '-');
    if ((declared.get(source)?.content ?? content) !== content)
      throw templateError(`The template has several files with a name like ${quoteTemplateText(path)}.`);
    declared.set(source, { content });
    if (!isReadOnly && !isOnlyRead(target)) editable.add(configPathOf(source));
    return { source, target, mode: isScript(content) ? 0o755 : 0o644 };
  };
  for (const service of services) {
    const configs = itemsOf(service.configs);
    const volumes = itemsOf(service.volumes).filter((item) => {
      const { source, target, isReadOnly } = parseMount(item);
      const inside = [...contents.keys()].filter(
        (path) => source !== '' && `${path}/`.startsWith(`${source}/`),
      );
      if (!inside.some((path) => paths.has(path))) return true;
      // A writable directory may also get data. Compose cannot copy a config into a read-only one.
      const stays = !isReadOnly && !contents.has(source);
      for (const path of inside.filter((each) => !stays || paths.has(each)))
        configs.push(referenceTo(path, posix.join(target, path.slice(source.length)), isReadOnly));
      return stays;
    });
    if (service.volumes) service.volumes = volumes;
    if (configs.length > 0) service.configs = configs;
  }
  return { declared: Object.fromEntries(declared), paths, editable };
}
