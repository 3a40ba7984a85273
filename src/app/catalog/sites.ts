// The sites of a template, and the labels that describe them.
import type { JsonObject } from '../../lib/json.ts';
import { labelsOf } from './compose-document.ts';
import { MAIN_HOST } from './expressions.ts';
import { templateError } from './template.ts';

/** An app cannot have more domains. */
const MAX_SITES = 100;

/** A site of a template. `host` is an expression, and `path` is empty for the whole host. */
export interface TemplateSite {
  host: string;
  path: string;
  service: string;
  port: number;
  /** Whether the service expects requests without the path. */
  stripsPath: boolean;
}

/**
 * Returns one site for each address. The first site also gets the app's domain, and the first one of each
 * host also gets the whole host, unless other sites have them. Some templates name only a dashboard's path.
 */
export function distinctSites(sites: readonly TemplateSite[]): TemplateSite[] {
  if (sites.length > MAX_SITES) throw templateError(`The template has more than ${MAX_SITES} sites.`);
  const [first] = sites;
  const hasMain = first === undefined || sites.some(({ host }) => host === MAIN_HOST);
  const byHost = Map.groupBy(hasMain ? sites : [{ ...first, host: MAIN_HOST }, ...sites], ({ host }) => host);
  const whole = [...byHost.values()].flatMap((same) =>
    same.some(({ path }) => path === '')
      ? same
      : same.map((site, index) => (index === 0 ? { ...site, path: '' } : site)),
  );
  return [...Map.groupBy(whole, ({ host, path }) => host + path).values()].flatMap((same) =>
    same.slice(0, 1),
  );
}

/**
 * Removes the labels for the other tool's proxy, and adds those with which covey strips the paths of the
 * service's sites. Labels that restrict access stay, so that covey asks about them.
 */
export function replaceTraefikLabels(service: JsonObject, sites: readonly TemplateSite[]): void {
  const entries = labelsOf(service);
  const traefik = entries.filter(([name]) => name.startsWith('traefik.'));
  const removed = /middleware|clientauth|clientip/i.test(JSON.stringify(traefik)) ? [] : traefik;
  const added = sites.filter(({ path, stripsPath }) => stripsPath && path !== '').flatMap(stripLabelsOf);
  if (removed.length === 0 && added.length === 0) return;
  const remaining = entries.filter((entry) => !removed.includes(entry));
  service.labels = Object.fromEntries([...remaining, ...added]);
}

function stripLabelsOf({ host, path, service, port }: TemplateSite, index: number): [string, string][] {
  const name = `${service.replaceAll('.', '-')}-path-${index + 1}`;
  return [
    [`traefik.http.routers.${name}.rule`, `Host(\`${host}\`) && PathPrefix(\`${path}\`)`],
    [`traefik.http.routers.${name}.middlewares`, name],
    [`traefik.http.middlewares.${name}.stripprefix.prefixes`, path],
    [`traefik.http.services.${name}.loadbalancer.server.port`, String(port)],
  ];
}
