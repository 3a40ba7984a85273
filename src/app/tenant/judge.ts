import { CLUSTER_NETWORK } from '../../access/people.ts';
import { type ComposeService, replicas } from '../definition/compose.ts';
import { mostSnapshots } from '../definition/schedules.ts';
import { buildRule, filesOfBuild, insideRule } from './build-rules.ts';
import { nameFault, ownName } from './names.ts';
import { holds, type Place, pairsOf } from './places.ts';
import type { Source } from './reading.ts';
import type { Refusal } from './refusal.ts';
import {
  type About,
  alike,
  any,
  both,
  each,
  type Fault,
  ifReadable,
  isNothing,
  map,
  never,
  oneOf,
  type Rule,
  type Rules,
  shown,
} from './rule.ts';
import { labels, serviceRules } from './service-rules.ts';

const OWN = 'Remove `name`, so that compose generates one.';

const service = map({ ...serviceRules, build: buildRule });

const services: Rule = (value, path, about) =>
  Object.entries((value ?? {}) as Record<string, Record<string, unknown>>).flatMap(([name, declared]) => {
    const at = [...path, name];
    const fault = nameFault(name, name, about);
    const isTagged = !isNothing(declared?.build) && !isNothing(declared?.image);
    const tagged: Fault = {
      path: [...at, 'image'],
      what: `${shown(declared?.image)} would tag the built image for all apps on the node`,
      instead: 'Remove `image`, so that compose generates the name.',
    };
    return [
      ...(fault ? [{ ...fault, path: at }] : []),
      ...(isTagged ? [tagged] : []),
      ...service(declared, at, about),
    ];
  });

const network: Rule = (value, path, about) => {
  const { external, name } = (value ?? {}) as Record<string, unknown>;
  // A tenant's release has the tenant's own network in its place.
  if (external && (name ?? path.at(-1)) === CLUSTER_NETWORK) return [];
  const instead = `Remove it, or use ${CLUSTER_NETWORK}, through which Caddy reaches your app.`;
  return map({
    attachable: any,
    enable_ipv4: any,
    enable_ipv6: any,
    internal: any,
    labels,
    name: external ? any : ownName(OWN),
    external: never(instead, `network ${shown(name ?? path.at(-1))} does not belong to this app`),
    driver: oneOf(['bridge', 'default']),
    driver_opts: never('Remove it.'),
    ipam: never('Remove it. Docker assigns free addresses.'),
  })(value, path, about);
};

/** With more of them each write to the store takes longer, for all apps. */
const MOST_SNAPSHOTS = 500;

const schedule: Rule = (value, path) => {
  const count = ifReadable(() => [mostSnapshots((value ?? {}) as Record<string, string>)])[0] ?? 0;
  if (count <= MOST_SNAPSHOTS) return [];
  const what = `the schedule would retain more than ${MOST_SNAPSHOTS} snapshots`;
  const instead =
    'Use fewer or shorter ages in `covey.retention`, such as "1h:1d:1w", or longer intervals in `covey.replicate` and `covey.snapshot`.';
  return [{ path, what, instead }];
};

const volume: Rule = (value, path, about) => {
  const { driver = 'local', external } = (value ?? {}) as Record<string, unknown>;
  return map({
    labels: both(labels, schedule),
    name: external ? any : ownName(OWN),
    external: never('Remove it. An app can use only its own volumes.'),
    driver: oneOf(['local', about.driver]),
    driver_opts:
      driver === about.driver
        ? map({ copyonwrite: any })
        : never('Remove it. A volume must be a directory that Docker creates.'),
  })(value, path, about);
};

const IN_REPOSITORY = never('Use `file` with a file in the repository.');

const file = {
  name: any,
  content: any,
  labels,
  file: insideRule,
  ...alike('driver driver_opts environment external template_driver', IN_REPOSITORY),
};

const topRules: Rules = {
  name: any,
  services,
  networks: each(network),
  volumes: each(volume),
  configs: each(map(file)),
  // Those that are external are kept for each app by itself.
  secrets: each(map({ ...file, external: any })),
};

/** What a compose file may have that compose reads: of anything else nobody knows what it does. */
export const knownKeys = {
  top: new Set([...Object.keys(topRules), 'include', 'version']),
  service: new Set([...Object.keys(serviceRules), 'build']),
};

/** So many refusals are told with their lines, which are looked for one by one. */
const MOST = 100;

/**
 * Everything that a release has and a tenant's may not have.
 * @param config what compose makes of it, with the services of all profiles
 * @param sources the compose files as they are written: they give file and line
 */
export function judge(
  config: unknown,
  about: Omit<About, 'services' | 'reached' | 'answering' | 'inFiles'>,
  sources: readonly Source[],
): Refusal[] {
  const {
    services: declared = {},
    networks,
    secrets,
  } = (config ?? {}) as {
    services?: Record<string, ComposeService & { networks?: object; profiles?: readonly string[] }>;
    networks?: Record<string, { name?: string }>;
    secrets?: Record<string, { file?: string } | null>;
  };
  const isCommon = (network: string) => (networks?.[network]?.name ?? network) === CLUSTER_NETWORK;
  const reached = Object.entries(declared).filter(([, each]) =>
    Object.keys(each.networks ?? {}).some(isCommon),
  );
  const faults = map(topRules)(config, [], {
    ...about,
    services: Object.keys(declared),
    inFiles: Object.entries(secrets ?? {}).flatMap(([name, each]) => (each?.file ? [name] : [])),
    reached: reached.map(([name]) => name.toLowerCase()),
    answering: reached.flatMap(([name, each]) =>
      replicas(each) > 0 && !each.profiles?.length ? [name] : [],
    ),
  });
  // By these covey itself would take the release for one that it has sealed.
  const sealed = Object.keys(config ?? {}).filter((key) => /^x-covey-/.test(key));
  faults.push(
    ...sealed.map((key) => ({ path: [key], what: 'this key is reserved for covey', instead: 'Remove it.' })),
  );
  const told = faults.slice(0, MOST).map((fault) => toRefusal(fault, sources));
  const [last] = told.slice(-1);
  if (last === undefined || faults.length <= MOST) return told;
  const what = `${faults.length - MOST} more settings are not allowed for tenants`;
  return [...told, { file: last.file, what, instead: 'Correct the settings above first.' }];
}

/** The host's paths that a release names: a link on the way may lead out of its folder. */
export function pathsNamed(config: unknown): string[] {
  const { services = {}, configs, secrets } = (config ?? {}) as Record<string, Record<string, unknown>>;
  const files = [configs, secrets].flatMap((all) => Object.values(all ?? {}) as { file?: unknown }[]);
  const all = (
    Object.values(services) as { build?: unknown; volumes?: { type?: string; source?: unknown }[] }[]
  ).flatMap(({ build, volumes }) => [
    ...filesOfBuild(build),
    ...(volumes ?? []).flatMap(({ type, source }) => (type === 'bind' ? [source] : [])),
  ]);
  return [...all, ...files.map((each) => each?.file)].filter((path) => typeof path === 'string');
}

/** Full paths of the Dockerfiles. */
export function dockerfilesOf(config: unknown): string[] {
  const { services = {} } = (config ?? {}) as { services?: Record<string, { build?: unknown }> };
  return [...new Set(Object.values(services).flatMap(({ build }) => filesOfBuild(build)[1] ?? []))];
}

function toRefusal({ path, what, instead, needle }: Fault, sources: readonly Source[]): Refusal {
  const [top = '', name, ...rest] = path;
  const kind = top.replace(/s$/, '');
  const whose = name === undefined ? top : `${kind} ${name}`;
  return {
    ...placeOf(path, needle, sources),
    what: `${whose}: ${rest.join('.')}${rest.length > 0 ? ': ' : ''}${what}`,
    instead,
  };
}

/** Where that stands, as near as somebody wrote it. */
function placeOf(
  path: readonly string[],
  needle: string | undefined,
  sources: readonly Source[],
): Pick<Refusal, 'file' | 'line'> {
  let best = { depth: 0, file: sources[0]?.file ?? 'compose.yaml', line: undefined as number | undefined };
  for (const each of [path, ...extended(path, sources)]) {
    for (const { file, documents } of sources) {
      for (const document of documents) {
        const found = follow(document, each, needle);
        // Of two files the later one counts, as for compose.
        if (found.depth > best.depth || (found.depth === best.depth && each === path && found.depth > 0))
          best = { file, ...found };
      }
    }
  }
  return { file: best.file, line: best.line };
}

function follow(document: Place, path: readonly string[], needle = '') {
  let [place, depth, line]: [Place, number, number | undefined] = [document, 0, undefined];
  /** Of a list the item that is meant. */
  const choose = () => {
    const items = place.kind === 'list' && needle !== '' ? place.items : [];
    const item = items.find((each) => holds(each, needle));
    if (item) [place, line] = [item, item.line];
  };
  for (const key of path) {
    choose();
    const [pair] = pairsOf(place, key);
    if (pair === undefined) break;
    [place, depth, line] = [pair.value, depth + 1, pair.line];
  }
  choose();
  // In a text of several lines, such as a CADDYFILE.
  const [above = '', ...more] = place.kind === 'text' && needle !== '' ? place.text.split(needle) : [];
  if (more.length > 0 && place.line !== line) line = place.line + above.split('\n').length - 1;
  return { depth, line };
}

/** The same path in the services that a service extends. */
function extended(path: readonly string[], sources: readonly Source[]): string[][] {
  const [top, name, ...rest] = path;
  if (top !== 'services' || name === undefined) return [];
  const names = [name];
  for (const each of names) {
    for (const document of sources.flatMap(({ documents }) => documents)) {
      const found = pairsOf(pairsOf(document, top)[0]?.value, each)[0]?.value;
      for (const { value } of pairsOf(found, 'extends')) {
        const base = value.kind === 'text' ? value : pairsOf(value, 'service')[0]?.value;
        if (base?.kind === 'text' && !names.includes(base.text)) names.push(base.text);
      }
    }
  }
  return names.slice(1).map((other) => [top, other, ...rest]);
}
