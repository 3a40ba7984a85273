import type { ProjectModel } from '../../app/compose/model.ts';
import { writtenRoutesOf } from '../../app/definition/service-routes.ts';
import { isClusterNetwork } from '../../app/proxy-networks.ts';
import { mapUpstreamAddresses, upstreamWordsIn } from '../../render/caddyfile/transform.ts';

/** Replaces whole host names. Longer names and e-mail addresses are left alone. */
export function hostReplacer(hosts: Readonly<Record<string, string>>): (text: string) => string {
  const replacements = new Map(Object.entries(hosts).map(([from, to]) => [from.toLowerCase(), to]));
  if (replacements.size === 0) return (text) => text;
  const names = [...replacements.keys()].toSorted((a, b) => b.length - a.length);
  const any = names.map((name) => RegExp.escape(name)).join('|');
  // After "@" it is a host only in `scheme://user@host` and `user:password@host`.
  const start = String.raw`(?:(?<![\w.@-])|(?<=(?:://[^\s/@]*|(?<!mailto):[^\s/@:"'<]+)@))`;
  const pattern = new RegExp(String.raw`${start}(?:${any})(?![\w-]|\.\w)`, 'gi');
  return (text) => text.replace(pattern, (host) => replacements.get(host.toLowerCase()) ?? host);
}

/**
 * Removes the names by which Caddy may reach the live app. Caddy is on the preview's network too,
 * so it would otherwise send live requests to the preview. Upstreams in the preview's own CADDYFILE
 * get the service name instead.
 * @returns the changed model, and each removed name with its service
 */
export function withoutLiveNames(model: ProjectModel): {
  model: ProjectModel;
  names: Record<string, string>;
} {
  const services = Object.entries(model.services);
  const upstreams = services.flatMap(([, { environment }]) => upstreamWordsIn(environment?.CADDYFILE ?? ''));
  const names: Record<string, string> = {};
  const stripped = services.map(([name, declared]) => {
    const service = structuredClone(declared);
    const removed = service.container_name ? [service.container_name] : [];
    for (const [key, joined] of Object.entries(service.networks ?? {})) {
      if (!joined?.aliases || !isClusterNetwork(model, key)) continue;
      removed.push(...joined.aliases);
      delete joined.aliases;
    }
    if (service.hostname && [...removed, ...upstreams].includes(service.hostname)) {
      removed.push(service.hostname);
      delete service.hostname;
    }
    for (const each of removed) if (!Object.hasOwn(model.services, each)) names[each] = name;
    return [name, service] as const;
  });
  const toServices = hostReplacer(names);
  for (const [name, { environment }] of stripped) {
    if (!environment?.CADDYFILE || writtenRoutesOf(model, name, 'CADDYFILE') === undefined) continue;
    environment.CADDYFILE = mapUpstreamAddresses(environment.CADDYFILE, toServices);
  }
  return { model: { ...model, services: Object.fromEntries(stripped) }, names };
}
