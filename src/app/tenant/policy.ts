import { appNetworkOf, CLUSTER_NETWORK } from '../../access/people.ts';
import type { CheckedKey } from '../compose/keys.ts';
import { IN_REPOSITORY, type KeyPath, keyUsesAt } from '../compose/keys.ts';
import type { ProjectModel } from '../compose/model.ts';
import { serviceReplicas } from '../definition/compose.ts';
import { isOnProxyNetwork, isProxyNetwork } from '../proxy-networks.ts';
import { APPLIED_SETTINGS_KEYS } from '../settings/apply.ts';
import { buildRule, filesOfBuild, inRepositoryRule } from './build-rules.ts';
import type { ComposeSourceFile } from './compose-files.ts';
import { projectNameRule, tenantHostNameFault } from './names.ts';
import {
  allowAny,
  allowOneOf,
  allRules,
  eachItemRule,
  forbid,
  formatSettingValue,
  isUnsetValue,
  mappingRule,
  type PolicyFault,
  type PolicyRule,
  type PolicyRules,
  type PolicyScope,
  tenantRulesAt,
} from './rule.ts';
import { scheduleRule } from './schedule-rule.ts';
import { labelsRule, serviceChecks } from './service-rules.ts';
import { routeFaults } from './sites.ts';
import type { PolicyViolation } from './violation.ts';
import { type YamlNode, yamlContains, yamlPairsOf } from './yaml-nodes.ts';

const NAME_HINT = 'Remove `name`, so that compose generates one.';

/** The allowlist of service keys. */
export const tenantServiceRules: PolicyRules = tenantRulesAt('services.*', {
  ...serviceChecks,
  build: buildRule,
});

const service = mappingRule(tenantServiceRules);

const services: PolicyRule = (value, path, scope) =>
  Object.entries((value ?? {}) as Record<string, Record<string, unknown>>).flatMap(([name, declared]) => {
    const at = [...path, name];
    const fault = tenantHostNameFault(name, name, scope);
    const isTagged = !isUnsetValue(declared?.build) && !isUnsetValue(declared?.image);
    const tagged: PolicyFault = {
      path: [...at, 'image'],
      what: `${formatSettingValue(declared?.image)} would tag the built image for all apps on the node`,
      instead: 'Remove `image`, so that compose generates the name.',
    };
    return [
      ...(fault ? [{ ...fault, path: at }] : []),
      ...(isTagged ? [tagged] : []),
      ...service(declared, at, scope),
    ];
  });

const network: PolicyRule = (value, path, scope) => {
  const { external, name } = (value ?? {}) as Record<string, unknown>;
  // In a tenant's release, the tenant's own network replaces the cluster network.
  if (external && (name ?? path.at(-1)) === CLUSTER_NETWORK) return [];
  if (external && name === appNetworkOf(scope.project)) return [];
  const instead = `Remove it, or use ${CLUSTER_NETWORK}, through which Caddy reaches your app.`;
  return mappingRule(
    tenantRulesAt('networks.*', {
      labels: labelsRule,
      name: external ? allowAny : projectNameRule(NAME_HINT),
      external: forbid(
        instead,
        `network ${formatSettingValue(name ?? path.at(-1))} does not belong to this app`,
      ),
      driver: allowOneOf(['bridge', 'default']),
    }),
  )(value, path, scope);
};

const volume: PolicyRule = (value, path, scope) => {
  const { driver = 'local', external } = (value ?? {}) as Record<string, unknown>;
  return mappingRule(
    tenantRulesAt('volumes.*', {
      labels: allRules(labelsRule, scheduleRule),
      name: external ? allowAny : projectNameRule(NAME_HINT),
      driver: allowOneOf(['local', scope.driver]),
      driver_opts:
        driver === scope.driver
          ? mappingRule({ copyonwrite: allowAny })
          : forbid('Remove it. A volume must be a directory that Docker creates.'),
    }),
  )(value, path, scope);
};

/**
 * Compose would read the variable from its own environment on the node. With settings, covey fills
 * in the app's variable instead, and a missing one stops the deploy.
 */
const fromVariable: PolicyRule = (value, path, scope) =>
  scope.isAdapted ? [] : forbid(IN_REPOSITORY.deny)(value, path, scope);

const fileChecks = { labels: labelsRule, file: inRepositoryRule, environment: fromVariable } satisfies Record<
  CheckedKey<'secrets.*' | 'configs.*', 'tenant'>,
  PolicyRule
>;

const topRules = tenantRulesAt('', {
  services,
  networks: eachItemRule(network),
  volumes: eachItemRule(volume),
  configs: eachItemRule(mappingRule(tenantRulesAt('configs.*', fileChecks))),
  secrets: eachItemRule(mappingRule(tenantRulesAt('secrets.*', fileChecks))),
});

const listedKeysAt = (path: KeyPath): Set<string> =>
  new Set(keyUsesAt(path).flatMap(([key, { tenant = 'unlisted' }]) => (tenant === 'unlisted' ? [] : [key])));

/** The keys that a compose file may have before compose reads it. Others have unknown effects. */
export const tenantComposeKeys = { top: listedKeysAt(''), service: listedKeysAt('services.*') };

/** The limit exists because the line of each violation is searched for separately. */
const MAX_REPORTED_VIOLATIONS = 100;

/**
 * Returns all violations of the tenant policy in a compose model.
 * @param config the compose model, including the services of all profiles
 * @param sources the compose files as written, which provide file names and line numbers
 */
export function checkTenantPolicy(
  config: ProjectModel,
  scope: Omit<
    PolicyScope,
    'services' | 'proxiedServices' | 'proxiedNetworks' | 'upstreamServices' | 'fileSecrets'
  >,
  sources: readonly ComposeSourceFile[],
): PolicyViolation[] {
  const { services: declared, networks, secrets } = config;
  const proxied = Object.entries(declared).filter(([, each]) => isOnProxyNetwork(config, each));
  const fullScope: PolicyScope = {
    ...scope,
    services: Object.keys(declared),
    fileSecrets: Object.entries(secrets ?? {}).flatMap(([name, each]) =>
      each?.file || (scope.isAdapted && (each?.environment || each?.external)) ? [name] : [],
    ),
    proxiedServices: proxied.map(([name]) => name.toLowerCase()),
    proxiedNetworks: [CLUSTER_NETWORK, ...Object.keys(networks ?? {})].filter((key) =>
      isProxyNetwork(config, key),
    ),
    upstreamServices: proxied.flatMap(([name, each]) =>
      serviceReplicas(each) > 0 && !each.profiles?.length ? [name] : [],
    ),
  };
  const faults = [...mappingRule(topRules)(config, [], fullScope), ...routeFaults(config, fullScope)];
  // These keys would make covey treat the release as pinned, or as having settings.
  const reserved = Object.keys(config).filter(
    (key) => /^x-covey-/.test(key) && !(scope.isAdapted && APPLIED_SETTINGS_KEYS.includes(key)),
  );
  faults.push(
    ...reserved.map((key) => ({
      path: [key],
      what: 'this key is reserved for covey',
      instead: 'Remove it.',
    })),
  );
  const reported = faults.slice(0, MAX_REPORTED_VIOLATIONS).map((fault) => toViolation(fault, sources));
  const [last] = reported.slice(-1);
  if (last === undefined || faults.length <= MAX_REPORTED_VIOLATIONS) return reported;
  const what = `${faults.length - MAX_REPORTED_VIOLATIONS} more settings are not allowed for tenants`;
  return [...reported, { file: last.file, what, instead: 'Correct the settings above first.' }];
}

/**
 * Returns the host paths that a release refers to. A symbolic link in any of them could lead out of
 * the release directory.
 */
export function referencedHostPaths({ services, configs, secrets }: ProjectModel): string[] {
  const files = [configs, secrets].flatMap((all) => Object.values(all ?? {}));
  const all = Object.values(services).flatMap(({ build, volumes }) => [
    ...filesOfBuild(build),
    ...(volumes ?? []).flatMap(({ type, source }) => (type === 'bind' ? [source] : [])),
  ]);
  return [...all, ...files.map((each) => each?.file)].filter((path) => typeof path === 'string');
}

/** Returns the absolute paths of the Dockerfiles. */
export function dockerfilesOf({ services }: ProjectModel): string[] {
  return [...new Set(Object.values(services).flatMap(({ build }) => filesOfBuild(build)[1] ?? []))];
}

function toViolation(
  { path, what, instead, needle }: PolicyFault,
  sources: readonly ComposeSourceFile[],
): PolicyViolation {
  const [top = '', name, ...rest] = path;
  const kind = top.replace(/s$/, '');
  const owner = name === undefined ? top : `${kind} ${name}`;
  return {
    ...locate(path, needle, sources),
    what: `${owner}: ${rest.join('.')}${rest.length > 0 ? ': ' : ''}${what}`,
    instead,
  };
}

/** Returns the file and line that best match a path in the compose model. */
function locate(
  path: readonly string[],
  needle: string | undefined,
  sources: readonly ComposeSourceFile[],
): Pick<PolicyViolation, 'file' | 'line'> {
  let best = { depth: 0, file: sources[0]?.file ?? 'compose.yaml', line: undefined as number | undefined };
  for (const each of [path, ...extendedPaths(path, sources)]) {
    for (const { file, documents } of sources) {
      for (const document of documents) {
        const found = descend(document, each, needle);
        // As in compose, the later of two files takes precedence.
        if (found.depth > best.depth || (found.depth === best.depth && each === path && found.depth > 0))
          best = { file, ...found };
      }
    }
  }
  return { file: best.file, line: best.line };
}

function descend(document: YamlNode, path: readonly string[], needle = '') {
  let [node, depth, line]: [YamlNode, number, number | undefined] = [document, 0, undefined];
  /** If the current node is a list, moves to the item that contains the needle. */
  const selectItem = () => {
    const items = node.kind === 'list' && needle !== '' ? node.items : [];
    const item = items.find((each) => yamlContains(each, needle));
    if (item) [node, line] = [item, item.line];
  };
  for (const key of path) {
    selectItem();
    const [pair] = yamlPairsOf(node, key);
    if (pair === undefined) break;
    [node, depth, line] = [pair.value, depth + 1, pair.line];
  }
  selectItem();
  // Find the line within a multi-line string, such as a CADDYFILE.
  const [above = '', ...more] = node.kind === 'text' && needle !== '' ? node.text.split(needle) : [];
  if (more.length > 0 && node.line !== line) line = node.line + above.split('\n').length - 1;
  return { depth, line };
}

/** Returns the same path in each service that the service extends. */
function extendedPaths(path: readonly string[], sources: readonly ComposeSourceFile[]): string[][] {
  const [top, name, ...rest] = path;
  if (top !== 'services' || name === undefined) return [];
  const names = [name];
  for (const each of names) {
    for (const document of sources.flatMap(({ documents }) => documents)) {
      const found = yamlPairsOf(yamlPairsOf(document, top)[0]?.value, each)[0]?.value;
      for (const { value } of yamlPairsOf(found, 'extends')) {
        const base = value.kind === 'text' ? value : yamlPairsOf(value, 'service')[0]?.value;
        if (base?.kind === 'text' && !names.includes(base.text)) names.push(base.text);
      }
    }
  }
  return names.slice(1).map((other) => [top, other, ...rest]);
}
