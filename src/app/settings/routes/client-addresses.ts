import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { ProjectModel } from '../../compose/model.ts';
import { describeImage, imageNameOf } from './known-images.ts';
import { readsProxyLabels } from './labels/project-routes.ts';
import { joinedText, startedServices } from './services.ts';
import type { ResolvedSite } from './sites.ts';

const PRIVATE_RANGES = '10.0.0.0/8,172.16.0.0/12,192.168.0.0/16';

const NGINX_ADVICE = `add \`real_ip_header X-Forwarded-For;\` and a \`set_real_ip_from\` line for each of ${PRIVATE_RANGES} to its configuration`;

/** How each proxy is made to trust X-Forwarded-For, by a part of its image's or service's name. */
const TRUST_ADVICE: readonly [program: RegExp, advice: string][] = [
  [/caddy/, 'add `trusted_proxies static private_ranges` to `servers` in its global options'],
  [/traefik/, `set \`forwardedHeaders.trustedIPs\` of its entry points to ${PRIVATE_RANGES}`],
  [/nginx|openresty|swag/, NGINX_ADVICE],
  [/httpd|apache/, 'load mod_remoteip, with `RemoteIPHeader X-Forwarded-For`'],
  [/proxy|varnish/, `make it trust X-Forwarded-For from ${PRIVATE_RANGES}`],
];

/** Warns about the project's own reverse proxies, unless the compose file shows that they trust covey's. */
export function ownProxyWarnings(model: ProjectModel, sites: readonly ResolvedSite[]): Problem[] {
  // Without another service to proxy to, it is only a web server.
  const hasUpstream = (name: string) =>
    startedServices(model).some(
      ([other, { image }]) => other !== name && describeImage(image).role !== 'store',
    );
  return [...new Set(sites.map(({ service }) => service))].filter(hasUpstream).flatMap((name) => {
    const { image, build, command, environment, labels } = model.services[name] ?? {};
    const program = build ? name.toLowerCase() : imageNameOf(image);
    const isProxy =
      build || describeImage(image).role === 'proxy' || /^(haproxy|swag|nginx-proxy-manager)$/.test(program);
    const [, advice] = TRUST_ADVICE.find(([pattern]) => pattern.test(program)) ?? [];
    const declared = joinedText([command, Object.entries({ ...environment, ...labels })]);
    const isTrusting = /forwardedheaders[._](trustedips|insecure)|trusted_proxies/i.test(declared);
    if (!(isProxy || readsProxyLabels(model, name)) || advice === undefined || isTrusting) return [];
    return createWarning('client-address-hidden', {
      subject: name,
      message: `The proxy ${name} runs behind covey's, so it sees one private address for all clients. Unless it trusts X-Forwarded-For, its logs and bans use that address, and a rule that admits private networks admits everyone.`,
      fix: `If you have not done so, ${advice}.`,
    });
  });
}
