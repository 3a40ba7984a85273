import { join } from 'node:path';
import type { Config } from '../config/schema.ts';
import { defaultCaddyPaths } from '../render/caddy.ts';

/** Returns the paths of the proxies' files and sockets. */
export function proxyPathsOf({ state, run }: Pick<Config, 'state' | 'run'>) {
  const caddy = {
    ...defaultCaddyPaths,
    admin: join(run, 'caddy-admin.sock'),
    http: join(run, 'caddy-http.sock'),
    https: join(run, 'caddy-https.sock'),
  };
  return {
    config: join(state, 'haproxy/haproxy.cfg'),
    master: join(run, 'haproxy-master.sock'),
    haproxy: {
      domainMap: join(state, 'haproxy/domains.map'),
      serverState: join(state, 'haproxy/server-state'),
      socket: join(run, 'haproxy.sock'),
      caddyHttp: join(state, 'haproxy/caddy-http.sock'),
      caddyHttps: join(state, 'haproxy/caddy-https.sock'),
      run,
    },
    caddy,
  };
}
