import { join } from 'node:path';
import {
  CLUSTER_SETTING_KEYS,
  isSecretSetting,
  registrySettingKey,
  splitSettingKey,
} from '../../../config/cluster-keys.ts';
import type { NodeConfig } from '../../../config/load.ts';
import type { Config } from '../../../config/schema.ts';
import type { SettingOverride } from '../../../generated/covey/v1/SettingOverride.ts';
import { pathExists } from '../../../lib/files.ts';
import { isJsonObject } from '../../../lib/json.ts';
import { redactText } from '../../../lib/redact.ts';
import { readDockerConfig } from './registry-logins.ts';

/**
 * Returns the file or the variable that overrides a cluster setting on this node, if there is one.
 * A node with its own identity provider must neither send it the cluster's client secret nor grant
 * the cluster's roles to its groups.
 */
export function overrideSourceOf(key: string, origins: NodeConfig['origins']): string | undefined {
  const { group } = splitSettingKey(key);
  const replacedBy = [
    key,
    ...(group === 'webhooks' ? ['webhooks'] : []),
    ...(key === 'login.secret' ? ['login.secretFile'] : []),
    ...(group === 'login' ? ['login.issuer'] : []),
    ...(key === 'acme.caRoot' ? ['acme.ca'] : []),
  ];
  return replacedBy.map((each) => origins.get(each)).find(Boolean);
}

/** Returns a value of `config` as `covey cluster config` shows it. It is empty for a secret. */
export function formatConfigValue(config: Config, key: string): string {
  const { group, name } = splitSettingKey(key);
  const values: unknown = config[group as keyof Config];
  const value: unknown = isJsonObject(values) && !isSecretSetting(key) ? values[name] : undefined;
  if (Array.isArray(value)) return value.join(',');
  if (isJsonObject(value)) return Object.keys(value).length === 0 ? '' : JSON.stringify(value);
  if (typeof value === 'number') return value % 60_000 === 0 ? `${value / 60_000}m` : `${value}ms`;
  return redactText(String(value ?? ''));
}

/** Lists this node's own values, and the settings in `clusterKeys` that they replace. */
export async function listOverrides(
  { config, origins }: NodeConfig,
  clusterKeys: readonly string[],
): Promise<SettingOverride[]> {
  const ownKeys = [...CLUSTER_SETTING_KEYS, 'webhooks'].filter(
    (key) => origins.has(key) || origins.has(`${key}File`),
  );
  const overrides: SettingOverride[] = [...new Set([...ownKeys, ...clusterKeys])].flatMap((key) => {
    const source = overrideSourceOf(key, origins);
    return source === undefined ? [] : [{ key, source, value: formatConfigValue(config, key) }];
  });
  const [key, knownHosts] = [join(config.git.ssh, 'id'), join(config.git.ssh, 'known_hosts')];
  if (await pathExists(key)) overrides.push({ key: 'git.key', source: key });
  if (await pathExists(knownHosts))
    overrides.push({ key: 'git.knownHosts', source: knownHosts, additional: true });
  // Docker cannot use the logins of an unreadable file, so it overrides nothing.
  const { auths, credHelpers } = (await readDockerConfig(config.docker.config)) ?? {};
  for (const each of new Set(Object.keys({ ...auths, ...credHelpers }).map(registrySettingKey)))
    overrides.push({ key: each, source: join(config.docker.config, 'config.json') });
  return overrides;
}
