import type { ContainerReplacements } from '../cluster/view.ts';
import type { CaddyApp } from '../render/caddy.ts';
import { withReplacedUpstreams } from '../render/caddyfile/transform.ts';

/**
 * Sets the hosts that replace an app's container names on this node, and resolves once Caddy uses
 * them. Undefined reverts to the names. The setting is not persisted, so a restarted peer uses the
 * names too.
 */
export type SetReplacements = (
  app: string,
  standIns: ContainerReplacements | undefined,
  signal: AbortSignal,
) => Promise<void>;

/** Returns the app for Caddy, with its container names replaced. */
export function withReplacements(
  app: CaddyApp,
  index: number,
  standIns: ContainerReplacements | undefined,
): CaddyApp {
  if (standIns === undefined || index <= standIns.after) return app;
  const names = Object.fromEntries(
    Object.entries(standIns.names).map(([name, hosts]) => [name.toLowerCase(), hosts]),
  );
  const { caddyfile, containers = [], balance } = app;
  return {
    ...app,
    caddyfile: withReplacedUpstreams(caddyfile, names),
    containers: [...new Set([...containers, ...Object.values(names).flat()])],
    ...(balance && {
      balance: { ...balance, upstreams: balance.upstreams.map((each) => firstReplacement(each, names)) },
    }),
  };
}

/**
 * Picks the first replacement of an upstream. One container is enough to check whether a service is
 * up.
 */
function firstReplacement(upstream: string, names: ContainerReplacements['names']): string {
  const at = upstream.lastIndexOf(':');
  const [host] = names[upstream.slice(0, at).toLowerCase()] ?? [];
  return host === undefined ? upstream : `${host}${upstream.slice(at)}`;
}
