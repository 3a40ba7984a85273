/**
 * The `keep_alive` option of a proxy that has none. Caddy's default is 32 idle connections per
 * upstream, so a busier site keeps closing connections, resolving the container and reconnecting.
 * The limit stays below the 150 workers of Apache's prefork MPM on Debian, where each idle
 * connection occupies a worker.
 *
 * Apache, Node.js and Uvicorn close an idle connection after 5 s. A stalled app does that late, and
 * drops a request that has arrived meanwhile, so Caddy must give the connection up first.
 */
export const DEFAULT_UPSTREAM_POOL = { max_idle_conns_per_host: 100, idle_timeout: '4s' } as const;

/**
 * The `dial_timeout` of a proxy that has no other upstream to try. A burst, such as the end of a
 * hold, can overflow the app's listen backlog. The kernel then repeats each connection attempt at
 * growing intervals, and Caddy's default of 3 s would fail requests that the app can still serve.
 */
export const SINGLE_UPSTREAM_DIAL_TIMEOUT = '20s';
