// Corrections for images that their templates configure wrongly, or for plain HTTP.
import type { JsonObject } from '../../lib/json.ts';
import { referencedNames } from '../definition/interpolation.ts';
import { environmentOf, isVolumeName, itemsOf, parseMount } from './compose-document.ts';
import { defaultOf, MAIN_HOST, overridable, referenceTo } from './expressions.ts';
import { repositoryOf } from './services.ts';
import type { GeneratedVariable } from './template.ts';

/** The parts of a template that a correction may depend on. */
interface CorrectionContext {
  services: Readonly<Record<string, JsonObject>>;
  /** The contents of the mounted files, by their paths in the project. */
  contents: ReadonlyMap<string, string>;
}

/** Changes a service in place. Values that it sets may refer to the variables that it adds to `generated`. */
type Correction = (service: JsonObject, context: CorrectionContext, generated: GeneratedVariable[]) => void;

/** Replaces the template's values. The user can override each one with a variable of the same name. */
function setDefaults(service: JsonObject, values: Record<string, string>): void {
  const entries = Object.entries(values).map(([name, value]) => [name, overridable(name, value)]);
  service.environment = { ...environmentOf(service), ...Object.fromEntries(entries) };
}

const defaults =
  (values: Record<string, string>): Correction =>
  (service) =>
    setDefaults(service, values);

/** Stores `target` in a volume, unless the template does. The volume replaces an empty mount at `emptyTarget`. */
const volumeAt =
  (volume: string, target: string, emptyTarget = target): Correction =>
  (service, { contents }) => {
    const isEmpty = (source: string) =>
      source.startsWith('./') && ![...contents.keys()].some((path) => `${path}/`.startsWith(`${source}/`));
    const others = itemsOf(service.volumes).filter((item) => {
      const mount = parseMount(item);
      // A writable directory at `target` is already replicated, and may have data.
      const isUnused = mount.target === emptyTarget && (mount.isReadOnly || emptyTarget !== target);
      return !(isUnused && isEmpty(mount.source));
    });
    if (others.some((item) => `${parseMount(item).target}/`.startsWith(`${target}/`))) return;
    service.volumes = [...others, `${volume}:${target}`];
  };

/** Mounts a volume at `target` writable, because `covey cp` could not fill it otherwise. */
const writableVolumeAt =
  (target: string): Correction =>
  (service) => {
    service.volumes = itemsOf(service.volumes).map((item) => {
      const mount = parseMount(item);
      const isLocked = mount.target === target && mount.isReadOnly && isVolumeName(mount.source);
      return isLocked ? `${mount.source}:${target}` : item;
    });
  };

const BUGSINK_PASSWORD: GeneratedVariable = {
  name: 'BUGSINK_PASSWORD',
  generator: 'alphanumeric',
  length: 32,
};

/** Bugsink exits unless its first user has an email address. A fixed password would then open the app to anyone. */
const useEmailForBugsinkAdmin: Correction = (service, _context, generated) => {
  const login = defaultOf(environmentOf(service).CREATE_SUPERUSER ?? '');
  const [, user, written = ''] = /^([\w.-]+):(.*)$/.exec(login) ?? [];
  if (user === undefined) return;
  const isFixed = referencedNames(written).length === 0;
  if (isFixed) generated.push(BUGSINK_PASSWORD);
  const password = isFixed ? referenceTo(BUGSINK_PASSWORD.name) : written;
  setDefaults(service, { CREATE_SUPERUSER: `${user}@${MAIN_HOST}:${password}` });
};

/** VueTorrent's backend forwards API requests to `QBIT_BASE`. With the app's own URL, it would call itself. */
const connectToQbittorrent: Correction = (service, { services }) => {
  const [name, server] =
    Object.entries(services).find(([, each]) => repositoryOf(each) === 'linuxserver/qbittorrent') ?? [];
  if (server === undefined || !environmentOf(service).QBIT_BASE?.includes(MAIN_HOST)) return;
  setDefaults(service, { QBIT_BASE: `http://${name}:${environmentOf(server).WEBUI_PORT ?? 8080}` });
};

/** ZITADEL's `--tlsMode disabled` overrides `ZITADEL_EXTERNALSECURE`. */
const useExternalTlsMode: Correction = (service) => {
  const { command } = service;
  const corrected = (text: unknown) => String(text).replace(/(--tlsMode[ =]+)disabled\b/, '$1external');
  if (typeof command === 'string') service.command = corrected(command);
  else if (Array.isArray(command))
    service.command = command.map((item, index) =>
      item === 'disabled' && command[index - 1] === '--tlsMode' ? 'external' : corrected(item),
    );
};

const CORRECTIONS = new Map<string, Correction[]>([
  [
    'atlassian/confluence-server',
    [
      defaults({
        CATALINA_CONNECTOR_SCHEME: 'https',
        CATALINA_CONNECTOR_PROXYNAME: MAIN_HOST,
        CATALINA_CONNECTOR_PROXYPORT: '443',
      }),
    ],
  ],
  ['bonfirenetworks/bonfire', [defaults({ PUBLIC_PORT: '443' })]],
  ['bugsink/bugsink', [defaults({ BEHIND_HTTPS_PROXY: 'true' }), useEmailForBugsinkAdmin]],
  ['chevereto/chevereto', [defaults({ CHEVERETO_HTTPS: '1' })]],
  ['deluan/navidrome', [volumeAt('navidrome-music', '/music'), writableVolumeAt('/music')]],
  // Version 3 reads the first name, and version 4 the second.
  ['diced/zipline', [defaults({ CORE_RETURN_HTTPS: 'true', CORE_RETURN_HTTPS_URLS: 'true' })]],
  ['lissy93/dashy', [volumeAt('dashy-user-data', '/app/user-data', '/app/public/conf.yml')]],
  ['oneuptime/app', [defaults({ HTTP_PROTOCOL: 'https' })]],
  [
    'photoprism/photoprism',
    [defaults({ PHOTOPRISM_SITE_URL: `https://${MAIN_HOST}/`, PHOTOPRISM_DISABLE_TLS: 'true' })],
  ],
  ['rajnandan1/kener', [defaults({ ORIGIN: `https://${MAIN_HOST}` })]],
  ['shlinkio/shlink', [defaults({ IS_HTTPS_ENABLED: 'true' })]],
  ['toeverything/affine', [defaults({ AFFINE_SERVER_HTTPS: 'true' })]],
  ['vuetorrent/vuetorrent-backend', [connectToQbittorrent]],
  [
    'weblate/weblate',
    [
      defaults({
        WEBLATE_ENABLE_HTTPS: '1',
        WEBLATE_SECURE_PROXY_SSL_HEADER: 'HTTP_X_FORWARDED_PROTO,https',
      }),
    ],
  ],
  [
    'zitadel/zitadel',
    [defaults({ ZITADEL_EXTERNALSECURE: 'true', ZITADEL_EXTERNALPORT: '443' }), useExternalTlsMode],
  ],
]);

/** Applies the corrections for a service's image, and returns the additional variables to generate. */
export function applyImageCorrections(service: JsonObject, context: CorrectionContext): GeneratedVariable[] {
  const generated: GeneratedVariable[] = [];
  for (const correct of CORRECTIONS.get(repositoryOf(service)) ?? []) correct(service, context, generated);
  return generated;
}
