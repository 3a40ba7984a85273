import { CoveyError } from '../lib/errors.ts';

/** The catalogs that a cluster has unless it turns them off, by their settings. */
export const DEFAULT_CATALOGS: Readonly<Record<string, string>> = {
  'catalog.coolify': 'https://github.com/coollabsio/coolify',
  'catalog.dokploy': 'https://github.com/Dokploy/templates',
};

/** The settings that `covey cluster config` stores for the whole cluster, without those that have a name. */
export const CLUSTER_SETTING_KEYS: readonly string[] = [
  ...['email', 'ca', 'caRoot', 'nameServers'].map((name) => `acme.${name}`),
  'baseDomain',
  'block',
  ...Object.keys(DEFAULT_CATALOGS),
  ...['edge.trusted', 'edge.proxyProtocol', 'git.key', 'git.knownHosts', 'limits'],
  ...['issuer', 'client', 'secret', 'sites', 'scopes', 'user', 'domain'].map((name) => `login.${name}`),
  ...['allowUnverifiedEmail', 'groups', 'roles', 'session', 'ca'].map((name) => `login.${name}`),
];

/** Matches `addresses.NAME`, `catalog.NAME`, `webhooks.NAME` and `registry.HOST[:PORT]`. */
const NAMED_KEY =
  /^(addresses\.[a-z][a-z\d-]{0,39}|(catalog|webhooks)\.[a-z\d][a-z\d-]{0,39}|registry\.[a-z\d][a-z\d.-]{0,252}(:[1-9]\d{0,4})?)$/;

/** Splits a key at its first dot. */
export function splitSettingKey(key: string): { group: string; name: string } {
  const [group = '', ...rest] = key.split('.');
  return { group, name: rest.join('.') };
}

/** Returns the name of the address list that a key stores, or undefined for any other key. */
export const addressListNameOf = (key: string): string | undefined => /^addresses\.(.+)$/.exec(key)?.[1];

/** Whether a setting is stored encrypted, and shown only in an admin's export. The URL of a webhook often has a token. */
export const isSecretSetting = (key: string): boolean =>
  /^(git\.key$|login\.secret$|webhooks\b|registry\.)/.test(key);

/** Returns the key for a registry's host or URL. All names of Docker Hub have the same key. */
export function registrySettingKey(address: string): string {
  const host = address.replace(/^https?:\/\//, '').replace(/\/.*/, '');
  return `registry.${host.replace(/^(index|registry-1)\.docker\.io$/, 'docker.io')}`;
}

export const isClusterSettingKey = (key: string): boolean =>
  CLUSTER_SETTING_KEYS.includes(key) || NAMED_KEY.test(key);

/** Returns the key under which a setting is stored. Errors: `invalid`. */
export function parseSettingKey(key: string): string {
  const { group, name } = splitSettingKey(key);
  if (isClusterSettingKey(key)) return group === 'registry' ? registrySettingKey(name) : key;
  // Any other text may be a secret that was typed in the wrong place.
  const subject = /^[a-z]{1,12}\.[A-Za-z.]{1,30}$/.test(key) ? `\`${key}\`` : 'The key';
  throw new CoveyError('invalid', `${subject} is not a cluster setting.`, {
    hint: `Use ${CLUSTER_SETTING_KEYS.join(', ')}, addresses.NAME, catalog.NAME, registry.HOST or webhooks.NAME. NAME has up to 40 lower-case letters, digits and "-", and that of an address list starts with a letter. Other settings belong in /etc/covey/covey.yml.`,
  });
}
