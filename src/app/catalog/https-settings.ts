// Many templates assume plain HTTP. These images take the scheme from a setting instead of a URL.
import type { JsonObject } from '../../lib/json.ts';
import { environmentOf } from './compose-document.ts';
import { MAIN_HOST, overridable } from './expressions.ts';
import { repositoryOf } from './services.ts';

const HTTPS_SETTINGS = new Map<string, Record<string, string>>([
  [
    'atlassian/confluence-server',
    {
      CATALINA_CONNECTOR_SCHEME: 'https',
      CATALINA_CONNECTOR_PROXYNAME: MAIN_HOST,
      CATALINA_CONNECTOR_PROXYPORT: '443',
    },
  ],
  ['bonfirenetworks/bonfire', { PUBLIC_PORT: '443' }],
  ['bugsink/bugsink', { BEHIND_HTTPS_PROXY: 'true' }],
  ['chevereto/chevereto', { CHEVERETO_HTTPS: '1' }],
  ['diced/zipline', { CORE_RETURN_HTTPS: 'true' }],
  ['oneuptime/app', { HTTP_PROTOCOL: 'https' }],
  ['photoprism/photoprism', { PHOTOPRISM_SITE_URL: `https://${MAIN_HOST}/`, PHOTOPRISM_DISABLE_TLS: 'true' }],
  ['rajnandan1/kener', { ORIGIN: `https://${MAIN_HOST}` }],
  ['shlinkio/shlink', { IS_HTTPS_ENABLED: 'true' }],
  ['toeverything/affine', { AFFINE_SERVER_HTTPS: 'true' }],
  [
    'weblate/weblate',
    { WEBLATE_ENABLE_HTTPS: '1', WEBLATE_SECURE_PROXY_SSL_HEADER: 'HTTP_X_FORWARDED_PROTO,https' },
  ],
  ['zitadel/zitadel', { ZITADEL_EXTERNALSECURE: 'true', ZITADEL_EXTERNALPORT: '443' }],
]);

/** Sets the defaults with which a service's image works behind a proxy that terminates TLS. */
export function applyHttpsSettings(service: JsonObject): void {
  const settings = Object.entries(HTTPS_SETTINGS.get(repositoryOf(service)) ?? {});
  if (settings.length === 0) return;
  const defaults = settings.map(([name, value]) => [name, overridable(name, value)]);
  service.environment = { ...environmentOf(service), ...Object.fromEntries(defaults) };
}
