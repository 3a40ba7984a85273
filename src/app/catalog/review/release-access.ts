// Applies the review of templates to a release, whose model compose has loaded.

import { posix } from 'node:path';
import { appNetworkOf, CLUSTER_NETWORK, NO_LIMITS } from '../../../access/people.ts';
import { asObject, isJsonObject, type JsonObject, objectsIn, stringsIn } from '../../../lib/json.ts';
import type { ProjectModel } from '../../compose/model.ts';
import { APPLIED_SETTINGS_KEYS } from '../../settings/apply.ts';
import { isDataPart } from '../../settings/data/whole-mounts.ts';
import { appSummarySchema, SUMMARY_KEY } from '../../settings/summary.ts';
import { filesOfBuild } from '../../tenant/build-rules.ts';
import { dockerfilesOf, referencedHostPaths } from '../../tenant/policy.ts';
import { isUnsetValue } from '../../tenant/rule.ts';
import { routeFaults } from '../../tenant/sites.ts';
import { type ComposeDocument, itemsOf } from '../compose-document.ts';
import { type TemplateFile, textOfFile } from '../template.ts';
import { formatExactValue } from './exact-value.ts';
import { modelAccessOf } from './host-access.ts';
import { templateScopeOf } from './tenant-rules.ts';

/** Where a path of a model leads. Paths in the release start with `./`, and all others with `/`. */
export interface ResolvedPath {
  target: string;
  /** The symbolic links of the release that lead there. */
  links: readonly string[];
}

export interface LoadedRelease {
  /** The model with the services of all profiles, and with the app's settings applied. */
  model: ComposeDocument;
  /** The services that run. */
  active: readonly string[];
  project: string;
  /** The name of covey's volume driver. */
  driver: string;
  /** The hosts of the app's sites. */
  domains: readonly string[];
  /** Has each of `reviewedPathsOf`. */
  paths: ReadonlyMap<string, ResolvedPath>;
  /** The mounts through which covey provides the files of the app's own volumes. */
  ownMounts: readonly string[];
  /** The `NODE_SCRIPTS` that exist, and the Dockerfiles by their paths in the model. */
  files: TemplateFile[];
}

/** BuildKit also accepts the default name in lower case. */
const spellingsOf = (dockerfile: string): string[] => [
  ...new Set([dockerfile, dockerfile.replace(/\/Dockerfile$/, '/dockerfile')]),
];

/** Returns the paths at which the builds of a model may find their Dockerfiles. */
export const dockerfilePathsOf = (model: ProjectModel): string[] => dockerfilesOf(model).flatMap(spellingsOf);

/** Returns the paths that Docker opens for a model. */
export const reviewedPathsOf = (model: ProjectModel): string[] => [
  ...new Set([...referencedHostPaths(model), ...dockerfilePathsOf(model)]),
];

const inInactiveProfile = (sentence: string): string => `In an inactive profile: ${sentence}`;

/** Returns one sentence for each way in which a release reaches beyond its containers and volumes. */
export function releaseAccessOf(release: LoadedRelease): string[] {
  const active = accessOfServices(release, release.active);
  const all = accessOfServices(release, Object.keys(release.model.services));
  return [...active, ...all.filter((sentence) => !active.includes(sentence)).map(inInactiveProfile)];
}

/** Returns the sentences of a release, and those of the weaker access that they imply. */
export function grantedAccessOf(release: LoadedRelease): string[] {
  const services = mapValues(release.model.services, (service) => ({
    ...service,
    volumes: objectsIn(itemsOf(service.volumes)).map((mount) => ({ ...mount, read_only: true })),
  }));
  const readOnly = { ...release, model: { ...release.model, services } };
  return [release, readOnly].flatMap(releaseAccessOf).flatMap((each) => [each, inInactiveProfile(each)]);
}

function mapValues(
  all: unknown,
  map: (value: JsonObject, key: string) => JsonObject,
): Record<string, JsonObject> {
  return Object.fromEntries(
    Object.entries(asObject(all)).map(([key, value]) => [key, map(asObject(value), key)]),
  );
}

function accessOfServices(release: LoadedRelease, names: readonly string[]): string[] {
  const model = withOnlyServices(release.model, names);
  const access = [
    ...modelAccessOf({ resolved: asWritten(model, release), files: release.files }),
    ...Object.entries(model.services).flatMap(([name, { build }]) =>
      buildPathsOf(build)
        .map((path) => resolve(path, release).target)
        .filter((target) => target.startsWith('/'))
        .map((target) => `Service ${name} can read ${target} on the node.`),
    ),
    ...Object.entries(asObject(model.networks))
      .filter(([, network]) => !isUnsetValue(asObject(network).ipam))
      .map(
        ([key, network]) =>
          `The network ${key} takes the addresses ${formatExactValue(asObject(network).ipam)} from the node's routes.`,
      ),
    ...Object.keys(model)
      .filter((key) => key.startsWith('x-covey-') && !APPLIED_SETTINGS_KEYS.includes(key))
      .map((key) => `The project has \`${key}\`, which is reserved for covey.`),
    ...dataPartAccess(model),
    ...routeAccess(model, release),
  ];
  return [...new Set(access)];
}

/** The driver rejects a link in the place of a part, but another container could put one there during the mount. */
function dataPartAccess(model: ComposeDocument): string[] {
  const mounted = Object.values(model.services)
    .flatMap(({ volumes }) => objectsIn(itemsOf(volumes)))
    .map(({ volume }) => asObject(volume).subpath);
  return (appSummarySchema.safeParse(model[SUMMARY_KEY]).data?.paths ?? [])
    .filter((path) => isDataPart(path) && mounted.includes(path.part))
    .map(({ path }) => `A service could replace ${path} with a link to a path on the node.`);
}

/** Omits the other services, and the resources that only they use. */
function withOnlyServices(model: ComposeDocument, names: readonly string[]): ComposeDocument {
  const services = Object.entries(model.services).filter(([name]) => names.includes(name));
  const usedBy = (service: JsonObject, kind: string): unknown[] =>
    kind === 'networks'
      ? Object.keys(asObject(service.networks))
      : objectsIn([service[kind], asObject(service.build)[kind]].flatMap(itemsOf)).map(
          ({ source }) => source,
        );
  const resources = ['volumes', 'networks', 'secrets', 'configs'].map((kind) => {
    const isUsed = (key: string, all: readonly JsonObject[]) =>
      all.some((each) => usedBy(each, kind).includes(key));
    const isKept = (key: string) =>
      isUsed(
        key,
        services.map(([, service]) => service),
      ) || !isUsed(key, Object.values(model.services));
    return [kind, Object.fromEntries(Object.entries(asObject(model[kind])).filter(([key]) => isKept(key)))];
  });
  return { ...model, ...Object.fromEntries(resources), services: Object.fromEntries(services) };
}

/** Returns the local files and directories of a build, except for those inside a context on the node. */
function buildPathsOf(build: unknown): string[] {
  const [context, dockerfile, ...others] = filesOfBuild(build);
  if (context === undefined || dockerfile === undefined) return [];
  const additional = stringsIn(Object.values(asObject(asObject(build).additional_contexts)));
  const paths = context.startsWith('/') ? [...spellingsOf(dockerfile), ...others] : additional;
  return paths.filter((path) => path.startsWith('/'));
}

function resolve(path: unknown, { paths }: LoadedRelease): ResolvedPath {
  return paths.get(String(path)) ?? { target: posix.join('/', String(path)), links: [] };
}

/** Returns the model as a template would have it: with relative paths, and without generated names. */
function asWritten(model: ComposeDocument, release: LoadedRelease): ComposeDocument {
  const { project, driver } = release;
  const withoutOwnName = ({ name, ...resource }: JsonObject): JsonObject =>
    !resource.external && String(name).startsWith(`${project}_`) ? resource : { ...resource, name };
  const withoutOwnDriver = (volume: JsonObject): JsonObject => {
    const { copyonwrite: _, ...options } = asObject(volume.driver_opts);
    return volume.driver === driver && isUnsetValue(options)
      ? { name: volume.name, external: volume.external }
      : volume;
  };
  const files = (all: unknown): JsonObject => {
    const paths = objectsIn(Object.values(asObject(all))).flatMap(({ file }) =>
      file ? [resolve(file, release)] : [],
    );
    return Object.fromEntries(
      paths.flatMap(({ target, links }) => [target, ...links]).map((file) => [file, { file }]),
    );
  };
  // The settings in `x-covey` have been applied.
  const { 'x-covey': _, ...others } = model;
  return {
    ...others,
    services: mapValues(model.services, (service) => serviceAsWritten(service, release)),
    volumes: mapValues(model.volumes, (volume) => withoutOwnDriver(withoutOwnName(volume))),
    // Caddy is on the app's proxy network too, so the same rules apply to the names on it.
    networks: mapValues(model.networks, (network) =>
      network.name === appNetworkOf(project)
        ? { ...network, name: CLUSTER_NETWORK }
        : withoutOwnName(network),
    ),
    secrets: files(model.secrets),
    configs: files(model.configs),
  };
}

/** The keys whose files compose has already read, and the variables, which `routeAccess` reviews. */
const LOADED_KEYS = ['env_file', 'label_file', 'extends', 'environment'];

function serviceAsWritten(service: JsonObject, release: LoadedRelease): JsonObject {
  const volumes = objectsIn(itemsOf(service.volumes)).flatMap((mount): JsonObject[] => {
    if (mount.type !== 'bind') return [mount];
    if (release.ownMounts.includes(String(mount.source))) return [];
    const { target, links } = resolve(mount.source, release);
    // A container could replace a link that is inside a writable mount.
    return [
      { ...mount, source: target },
      ...links.map((source) => ({ type: 'bind', source, read_only: true })),
    ];
  });
  return {
    ...Object.fromEntries(Object.entries(service).filter(([key]) => !LOADED_KEYS.includes(key))),
    volumes,
    ...(isJsonObject(service.build) && { build: buildAsWritten(service.build, release) }),
  };
}

function buildAsWritten(build: JsonObject, release: LoadedRelease): JsonObject {
  const { dockerfile: _, additional_contexts: additional, ...others } = build;
  const [context = '', dockerfile = ''] = filesOfBuild(build);
  const [text] = spellingsOf(dockerfile).flatMap((path) => textOfFile(release.files, path) ?? []);
  // `buildPathsOf` has the local ones.
  const remote = Object.entries(asObject(additional)).filter(
    ([, each]) => !/^(\/|service:)/.test(String(each)),
  );
  return {
    ...others,
    context: context.startsWith('/') ? resolve(context, release).target : context,
    dockerfile_inline: build.dockerfile_inline || text,
    ...(remote.length > 0 && { additional_contexts: Object.fromEntries(remote) }),
  };
}

/** Finds the lines for the proxies and the health checks that could lead anywhere but to the app itself. */
function routeAccess(model: ComposeDocument, { project, domains }: LoadedRelease): string[] {
  const faultsWith = (allowed: readonly string[]) =>
    routeFaults(model, {
      ...templateScopeOf(model),
      project,
      upstreamServices: Object.keys(model.services),
      limits: { ...NO_LIMITS, domains: [...allowed], ports: [1, 65_535] },
    });
  // The hosts of new sites are no access to the node.
  const checks = faultsWith(domains).filter(({ path }) => path.at(-1) === 'CONSUL_CHECK_URLS');
  return [...faultsWith(['*']), ...checks].map(
    ({ path: [, service], needle, what }) =>
      `Service ${service} configures the nodes' proxies or health checks with \`${formatExactValue(needle ?? what)}\`.`,
  );
}
