// The sites that a Coolify template requests with SERVICE_URL_NAME[_PORT] or SERVICE_FQDN_NAME[_PORT].
import type { JsonObject } from '../../../lib/json.ts';
import type { TemplateSite } from '../assemble.ts';
import { type ComposeDocument, environmentOf, itemsOf } from '../compose-document.ts';
import { additionalHost, MAIN_HOST, referenceTo, withDefaults } from '../expressions.ts';

const ADDRESS_VARIABLE = /^SERVICE_(URL|FQDN)_(\w+?)(?:_(\d+))?$/;

interface RequestedSite {
  /** The NAME of the variable. Sites with the same one share a host. */
  id: string;
  service: string;
  path: string;
  port: number | undefined;
}

const comparable = (name: string): string => name.toLowerCase().replace(/[^a-z0-9]/g, '');

/**
 * Returns the sites, and a function that returns the expression for an address variable. In the
 * document, it replaces the path that a variable may have as its value.
 * @param template `port` is that of the main site, or NaN
 */
export function findCoolifySites(document: ComposeDocument, template: { name: string; port: number }) {
  const requested = requestedSitesOf(document);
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
    const ownPort = listeningPortOf(document.services[service] ?? {});
    const fallback = site === main ? template.port || ownPort : ownPort || template.port;
    return { host: hostOf(id), path, service, port: port ?? (fallback || 80) };
  });
  return {
    sites: sites.toSorted((one, other) => Number(other.host === MAIN_HOST) - Number(one.host === MAIN_HOST)),
    addressOf(variable: string): string | undefined {
      const [, kind, id] = ADDRESS_VARIABLE.exec(variable) ?? [];
      return id === undefined ? undefined : `${kind === 'URL' ? 'https://' : ''}${hostOf(id)}`;
    },
  };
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
      (declared.length === 0 || comparable(id) === comparable(service)),
  );
  const groups = Map.groupBy([...declared, ...undeclared], ({ id, path }) => id + path);
  return [...groups.values()].flatMap((same) =>
    same.toSorted((one, other) => rank(other) - rank(one)).slice(0, 1),
  );
}

/** Returns the port of the health check's URL, or the first exposed one, or NaN. */
function listeningPortOf({ healthcheck, expose }: JsonObject): number {
  const check = withDefaults(JSON.stringify(healthcheck ?? ''), () => false);
  const [url, port = '80'] = /http:\/\/(?:localhost|127\.0\.0\.1|0\.0\.0\.0)(?::(\d+))?/.exec(check) ?? [];
  return Number.parseInt(url === undefined ? String(itemsOf(expose)[0]) : port, 10);
}
