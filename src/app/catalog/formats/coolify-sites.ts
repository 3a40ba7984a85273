// The sites that a Coolify template requests with SERVICE_URL_NAME[_PORT] or SERVICE_FQDN_NAME[_PORT].
import type { JsonObject } from '../../../lib/json.ts';
import { referencedNames } from '../../definition/interpolation.ts';
import { type ComposeDocument, environmentOf, itemsOf } from '../compose-document.ts';
import { additionalHost, defaultOf, MAIN_HOST, overridable, referenceTo } from '../expressions.ts';
import { repositoryOf } from '../services.ts';
import type { TemplateSite } from '../sites.ts';

const ADDRESS_VARIABLE = /^SERVICE_(URL|FQDN)_(\w+?)(?:_(\d+))?$/;

interface RequestedSite {
  /** The NAME of the variable. Sites with the same one share a host. */
  id: string;
  service: string;
  path: string;
  port: number | undefined;
}

/** A site that Coolify adds for an image. `variable` gets its URL. */
interface ImageSite {
  id: string;
  port: number;
  variable: string;
}

/** An image gets its sites only if the template uses all of their variables. */
const IMAGE_SITES: readonly [repository: RegExp, sites: ImageSite[]][] = [
  [
    /^(minio|coollabsio)\/minio$/,
    [
      { id: 'MINIO', port: 9000, variable: 'MINIO_SERVER_URL' },
      { id: 'MINIO_CONSOLE', port: 9001, variable: 'MINIO_BROWSER_REDIRECT_URL' },
    ],
  ],
  [
    /^svhd\/logto$/,
    [
      { id: 'LOGTO', port: 3001, variable: 'LOGTO_ENDPOINT' },
      { id: 'LOGTO_ADMIN', port: 3002, variable: 'LOGTO_ADMIN_ENDPOINT' },
    ],
  ],
  [
    /^dxflrs\/garage$/,
    [
      { id: 'GARAGE', port: 3900, variable: 'GARAGE_S3_API_URL' },
      { id: 'GARAGE_WEB', port: 3902, variable: 'GARAGE_WEB_URL' },
      { id: 'GARAGE_ADMIN', port: 3903, variable: 'GARAGE_ADMIN_URL' },
    ],
  ],
];

/** Coolify removes the path of a site from its requests, except for these images. */
const KEEPS_PATH = /^appwrite\/|ghost/;

const comparable = (name: string): string => name.toLowerCase().replace(/[^a-z0-9]/g, '');

/**
 * Returns the sites, and a function that returns the expression for an address variable. In the
 * document, it replaces the path that a variable may have as its value.
 * @param template `port` is that of the main site, or NaN
 */
export function findCoolifySites(document: ComposeDocument, template: { name: string; port: number }) {
  const ofImages = imageSitesOf(document);
  const requested = [
    ...requestedSitesOf(document).filter(
      ({ id, service }) => !ofImages.some((site) => site.id === id || site.service === service),
    ),
    ...ofImages,
  ];
  const isNamedLikeTemplate = ({ id }: RequestedSite) => comparable(template.name).startsWith(comparable(id));
  const main =
    requested.find(isNamedLikeTemplate) ??
    requested.find(({ port }) => port === template.port) ??
    requested[0];
  const hostOf = (id: string): string =>
    id === main?.id || !requested.some((site) => site.id === id)
      ? MAIN_HOST
      : additionalHost(`SERVICE_FQDN_${id}`, id);
  const sites = requested.map((site): TemplateSite => {
    const { id, service, path, port } = site;
    const definition = document.services[service] ?? {};
    const ownPort = listeningPortOf(definition);
    const fallback = site === main ? template.port || ownPort : ownPort || template.port;
    const stripsPath = !KEEPS_PATH.test(repositoryOf(definition));
    return { host: hostOf(id), path, service, port: port ?? (fallback || 80), stripsPath };
  });
  return {
    sites: sites.toSorted((one, other) => Number(other.host === MAIN_HOST) - Number(one.host === MAIN_HOST)),
    addressOf(variable: string): string | undefined {
      const ofImage = ofImages.find((site) => site.variable === variable);
      if (ofImage) return overridable(variable, `https://${hostOf(ofImage.id)}`);
      const [, kind, id] = ADDRESS_VARIABLE.exec(variable) ?? [];
      // An app without a site can only mean the address of another app, which the user has to enter.
      if (id !== undefined && sites.length === 0)
        return `\${${variable}:?the address of ${id.toLowerCase()}}`;
      return id === undefined ? undefined : `${kind === 'URL' ? 'https://' : ''}${hostOf(id)}`;
    },
  };
}

function imageSitesOf({ services }: ComposeDocument): (RequestedSite & ImageSite)[] {
  const used = new Set(referencedNames(JSON.stringify(services)));
  return IMAGE_SITES.flatMap(([repository, sites]) => {
    const service = Object.keys(services).find((name) => repository.test(repositoryOf(services[name] ?? {})));
    if (service === undefined || !sites.every(({ variable }) => used.has(variable))) return [];
    return sites.map((site) => ({ ...site, service, path: '' }));
  });
}

function requestedSitesOf({ services }: ComposeDocument): RequestedSite[] {
  const declared: RequestedSite[] = [];
  const implied: RequestedSite[] = [];
  const add = (sites: RequestedSite[], variable: string, service: string, path = '') => {
    const [, , id, port] = ADDRESS_VARIABLE.exec(variable) ?? [];
    if (id !== undefined)
      sites.push({ id, service, path, port: port === undefined ? undefined : Number(port) });
  };
  for (const [name, service] of Object.entries(services)) {
    const environment = environmentOf(service);
    for (const [variable, value] of Object.entries(environment)) {
      if (!ADDRESS_VARIABLE.test(variable)) continue;
      add(declared, variable, name, value?.startsWith('/') ? value.replace(/\/$/, '') : '');
      service.environment = Object.assign(environment, { [variable]: referenceTo(variable) });
    }
    for (const variable of JSON.stringify(environment).match(/SERVICE_(URL|FQDN)_\w+/g) ?? [])
      add(implied, variable, name);
  }
  // A worker often repeats the variable of the web service, without a port.
  const rank = ({ id, service, port }: RequestedSite) =>
    2 * Number(port !== undefined) + Number(comparable(id) === comparable(service));
  const undeclared = implied.filter(
    ({ id, service }) =>
      !declared.some((site) => site.id === id) &&
      (comparable(id) === comparable(service) ||
        (declared.length === 0 && services[service]?.network_mode !== 'host')),
  );
  const groups = Map.groupBy([...declared, ...undeclared], ({ id, path }) => id + path);
  return [...groups.values()].flatMap((same) =>
    same.toSorted((one, other) => rank(other) - rank(one)).slice(0, 1),
  );
}

/** Returns the port of the health check's URL, or the first exposed one, or NaN. */
function listeningPortOf({ healthcheck, expose }: JsonObject): number {
  const check = defaultOf(JSON.stringify(healthcheck ?? ''));
  const [url, port = '80'] = /http:\/\/(?:localhost|127\.0\.0\.1|0\.0\.0\.0)(?::(\d+))?/.exec(check) ?? [];
  return Number.parseInt(url === undefined ? String(itemsOf(expose)[0]) : port, 10);
}
