import { memoizeByObject } from '../../lib/memoize.ts';
import type { CaddyConfig } from './config-schema.ts';
import { entryRoute } from './entry-route.ts';
import { type ConnectionPool, extractNamedRoutes, namedClosingRoute } from './pools.ts';

/**
 * Serializes a configuration, with the handlers that sites have in common defined once. Caddy
 * provisions every handler on each load, and reverse proxies are most of that work. Apps therefore
 * share one proxy of each kind, which reads its upstream from a variable.
 *
 * Routes are most of the text, so each one is serialized once. Only its text is cached, because
 * retained memory costs several times its size until garbage is collected.
 */
export function serializeCaddyConfig(config: CaddyConfig): string {
  const { apps } = config;
  if (apps?.http === undefined) return JSON.stringify(config);
  const servers = Object.entries(apps.http.servers).map(([name, server]): [string, string] => {
    const named: Record<string, unknown> = { ...server.named_routes };
    const pooled = new Set<string>();
    const texts = server.routes.map((route) => {
      const { text, names, pools } = serializeRoute(route);
      for (const pool of pools) pooled.add(pool.route);
      // There are few distinct named routes, so rebuild them for the first route that uses them.
      if (names.some((each) => !Object.hasOwn(named, each)))
        Object.assign(named, extractNamedRoutes(route).named);
      return text;
    });
    if (server.routes.includes(entryRoute)) Object.assign(named, namedClosingRoute(pooled));
    return [name, serializeObject({ ...server, named_routes: named }, { routes: `[${texts.join()}]` })];
  });
  const http = serializeObject(apps.http, {
    servers: serializeObject(apps.http.servers, Object.fromEntries(servers)),
  });
  return serializeObject(config, { apps: serializeObject(apps, { http }) });
}

const serializeRoute = memoizeByObject((original: object) => {
  const { route, named, pools } = extractNamedRoutes(original);
  return { text: JSON.stringify(route), names: Object.keys(named), pools };
});

/** Returns the connection pools that a route uses once it is serialized. */
export const connectionPoolsOf = (route: object): readonly ConnectionPool[] => serializeRoute(route).pools;

/**
 * Serializes an object.
 * @param serialized the JSON text of some of its values, by key
 */
function serializeObject(value: object, serialized: Readonly<Record<string, string>>): string {
  // Concatenate instead of using `join`: V8 then copies the text only once, when it is sent.
  let members = '';
  for (const [key, each] of Object.entries(value)) {
    const text: string | undefined = Object.hasOwn(serialized, key) ? serialized[key] : JSON.stringify(each);
    // Omit undefined values, as `JSON.stringify` does.
    if (text !== undefined) members += `${members && ','}${JSON.stringify(key)}:${text}`;
  }
  return `{${members}}`;
}
