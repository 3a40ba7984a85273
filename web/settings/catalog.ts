import { t } from '../i18n.ts';

export interface SettingDescription {
  title: string;
  description: string;
  example?: string;
  /** The API reports the default only while the setting is not set. */
  defaultValue?: string;
  isMultiline?: boolean;
  /** The settings to edit in the same dialog, because this one is not usable without them. */
  companions?: readonly string[];
}

const PEM_EXAMPLE = '-----BEGIN CERTIFICATE-----';
const CATALOG_DESCRIPTION = t('The git repository with these templates, or "off".');

/** The cluster settings, in the order of the page. */
export const SETTING_CATALOG: Readonly<Record<string, SettingDescription>> = {
  baseDomain: {
    title: t('Base domain'),
    description: t(
      'A new app without a domain gets a subdomain of this one. Point a wildcard DNS record to the nodes.',
    ),
    example: 'apps.example.com',
  },
  'acme.email': {
    title: t('ACME email'),
    description: t('The contact address for the certificate authority.'),
    example: 'ops@example.com',
  },
  'acme.ca': {
    title: t('ACME server'),
    description: t('The URL of an ACME directory that replaces the public certificate authorities.'),
    example: 'https://ca.example.com/acme/directory',
  },
  'acme.caRoot': {
    title: t('ACME root CA'),
    description: t('The root certificate of a private ACME server, as PEM text.'),
    example: PEM_EXAMPLE,
    isMultiline: true,
    companions: ['acme.ca'],
  },
  'acme.nameServers': {
    title: t('Name servers'),
    description: t(
      'The DNS servers that must return the challenge of a wildcard certificate. Defaults to those of the zone.',
    ),
    example: '192.0.2.53',
  },
  limits: {
    title: t('Default limits'),
    description: t('The limits of an app without its own, from its next deploy on.'),
    example: '{memory: 2G, processes: 4096}',
  },
  block: {
    title: t('Blocked clients'),
    description: t('The addresses, networks and address lists that no site serves, one on each line.'),
    example: '192.0.2.0/24',
    isMultiline: true,
  },
  'git.key': {
    title: t('SSH key'),
    description: t('The private key for git repositories and SFTP backups. Only its public key is shown.'),
    isMultiline: true,
  },
  'git.knownHosts': {
    title: t('Known hosts'),
    description: t('The host keys of git and SFTP servers, as ssh-keyscan prints them.'),
    isMultiline: true,
  },
  'catalog.dokploy': { title: 'Dokploy', description: CATALOG_DESCRIPTION, example: 'off' },
  'catalog.coolify': { title: 'Coolify', description: CATALOG_DESCRIPTION, example: 'off' },
  'edge.trusted': {
    title: t('Trusted proxies'),
    description: t('The networks of CDNs and load balancers whose X-Forwarded-For header is trusted.'),
    example: '192.0.2.0/24',
    isMultiline: true,
  },
  'edge.proxyProtocol': {
    title: t('PROXY protocol'),
    description: t('The networks of load balancers that use the PROXY protocol on ports 80 and 443.'),
    example: '192.0.2.0/24',
    isMultiline: true,
  },
  'login.issuer': {
    title: t('Identity provider'),
    description: t('The URL of the OpenID Connect provider. Setting it turns single sign-on on.'),
    example: 'https://id.example.com/realms/company',
    companions: ['login.client', 'login.secret', 'login.sites', 'login.roles'],
  },
  'login.client': {
    title: t('Client ID'),
    description: t('The ID under which covey is registered at the provider.'),
  },
  'login.secret': {
    title: t('Client secret'),
    description: t('The secret that the provider issued for this client.'),
  },
  'login.sites': {
    title: t('Web UI addresses'),
    description: t(
      'Separated by commas. Register each at the provider as a redirect URI, followed by /signed-in.',
    ),
    example: 'https://covey.example.com',
  },
  'login.roles': {
    title: t('Roles of groups'),
    description: t(
      'Maps groups to roles or to lists of sites, for people who have no covey user. The group "*" matches everyone.',
    ),
    example: '{admins: admin, developers: viewer, family: [wiki.example.com]}',
    isMultiline: true,
  },
  'login.session': {
    title: t('Session lifetime'),
    description: t('The time after which a user has to sign in again, in minutes. At most 1440m.'),
    defaultValue: '720m',
  },
  'login.scopes': {
    title: t('Scopes'),
    description: t('The scopes to request, separated by spaces.'),
    defaultValue: 'openid profile email',
  },
  'login.user': {
    title: t('User claim'),
    description: t('The claim that contains the user name.'),
    defaultValue: 'preferred_username',
  },
  'login.groups': {
    title: t('Groups claim'),
    description: t('The claim that contains the groups.'),
    defaultValue: 'groups',
  },
  'login.domain': {
    title: t('User domain'),
    description: t('Accepts only names of the form NAME@DOMAIN, and removes the domain.'),
    example: 'example.com',
  },
  'login.allowUnverifiedEmail': {
    title: t('Unverified email addresses'),
    description: t('If "true", accepts addresses that the provider has not verified.'),
    example: 'true',
  },
  'login.ca': {
    title: t('Provider CA'),
    description: t('The root certificate of a provider with a private CA, as PEM text.'),
    example: PEM_EXAMPLE,
    isMultiline: true,
  },
};

export const ADDRESS_LIST_DESCRIPTION = {
  description: t('IP addresses and networks, separated by commas or line breaks.'),
  example: '192.0.2.0/24, 2001:db8::/32',
  isMultiline: true,
};

/** Also describes registries, receivers, catalogs and address lists, which users name, and the settings of a newer peer. */
export const describeSetting = (key: string): SettingDescription =>
  SETTING_CATALOG[key] ?? {
    title: key.replace(/^(registry|webhooks|catalog|addresses)\./, ''),
    description: '',
    ...(key.startsWith('addresses.') && ADDRESS_LIST_DESCRIPTION),
  };

export const SETTING_GROUPS = {
  acme: t('Domains and certificates'),
  git: t('Private repositories'),
  registry: t('Registry logins'),
  catalog: t('Catalogs'),
  edge: t('Load balancers'),
  addresses: t('Address lists'),
  login: t('Single sign-on'),
  webhooks: t('Notifications'),
  other: t('Other settings'),
};

export function settingGroupOf(key: string): keyof typeof SETTING_GROUPS {
  const prefix = key === 'baseDomain' ? 'acme' : key.replace(/\..*/, '');
  return Object.hasOwn(SETTING_GROUPS, prefix) ? (prefix as keyof typeof SETTING_GROUPS) : 'other';
}
