// Templates are written for proxies that also serve plain HTTP. covey serves every site with HTTPS on port 443.
import { isJsonObject, type JsonObject } from '../../lib/json.ts';
import { splitReferences } from '../definition/interpolation.ts';
import { itemsOf, splitAtColons } from './compose-document.ts';
import { defaultOf } from './expressions.ts';
import type { TemplateSite } from './sites.ts';

/** A part of a text that can belong to a scheme, a host or a port. A reference is one part. */
const NAME_PART = /^([\w.-]+$|\$[{\w])/;
const MAX_PARTS = 8;
const MAX_DEPTH = 12;

/** A site as the template may spell it: with its default host, and with the ports that lead to its service. */
interface KnownSite {
  host: string;
  defaultHost: string;
  ports: string[];
}

/** Returns a function that changes each URL of a site in an expression to the one that covey serves. */
export function createUrlRewriter(
  sites: readonly TemplateSite[],
  services: Readonly<Record<string, JsonObject>>,
): (expression: string) => string {
  const known = sites.map(({ host, service, port }) => ({
    host,
    defaultHost: defaultOf(host),
    ports: [String(port), ...publishedPortsOf(services[service] ?? {}, String(port))],
  }));

  function rewrite(expression: string, depth: number): string {
    if (!expression.includes('://') || depth > MAX_DEPTH) return expression;
    const parts = splitReferences(expression).flatMap((part) => {
      if (typeof part === 'string') return part.split(/(\$\$|:\/\/|:|[\w.-]+)/).filter(Boolean);
      const { name, operator, argument, written } = part;
      return operator === '' ? written : `\${${name}${operator}${rewrite(argument, depth + 1)}}`;
    });
    for (const [index, part] of parts.entries()) if (part === '://') rewriteUrlAt(parts, index, known);
    return parts.join('');
  }

  return (expression) => rewrite(expression, 0);
}

/** Changes the URL whose `://` is at this index, if it is a site's. The number of parts stays the same. */
function rewriteUrlAt(parts: string[], index: number, sites: readonly KnownSite[]): void {
  const defaultBetween = (from: number, to: number) => defaultOf(parts.slice(from, to).join(''));
  const replace = (from: number, to: number, text: string) =>
    parts.fill('', from, to).fill(text, from, from + 1);
  const start = [index - 1, index - 2].find(
    (from) => from >= 0 && /^(http|ws)s?$/.test(defaultBetween(from, index)),
  );
  if (start === undefined) return;
  const hostEnd = endOfName(parts, index + 1);
  const end = parts[hostEnd] === ':' ? endOfName(parts, hostEnd + 1) : hostEnd;
  // In a Caddyfile, this is the address on which the app's own proxy listens.
  if (/^ +\{/.test(parts[end] ?? '')) return;
  const [, host, port, path = ''] =
    /^([^:/]+)(?::(\d+))?(\/.*)?$/s.exec(defaultBetween(index + 1, end)) ?? [];
  const ofHost = sites.filter(({ defaultHost }) => defaultHost === host);
  if (ofHost.length === 0) return;
  const isStandard = port === undefined || port === '80' || port === '443';
  const site = isStandard ? ofHost[0] : [...ofHost, ...sites].find(({ ports }) => ports.includes(port));
  // Any other port is published without a proxy.
  if (site === undefined) return;
  if (port !== undefined && end > hostEnd && ofHost.includes(site) && path === '') replace(hostEnd, end, '');
  else if (port !== undefined) replace(index + 1, end, site.host + path);
  const scheme = defaultBetween(start, index);
  if (scheme === 'http' || scheme === 'ws') replace(start, index, `${scheme}s`);
}

function endOfName(parts: readonly string[], start: number): number {
  let end = start;
  while (end < start + MAX_PARTS && NAME_PART.test(parts[end] ?? '')) end += 1;
  return end;
}

/** Returns the node's ports for a port of the container. covey closes them if a site leads to that port. */
function publishedPortsOf({ ports }: JsonObject, containerPort: string): string[] {
  return itemsOf(ports).flatMap((item) => {
    const fields = isJsonObject(item) ? [item.published, item.target] : splitAtColons(String(item));
    const [target, published] = fields.map((field) => defaultOf(String(field ?? ''))).reverse();
    return published && target?.replace(/\/tcp$/, '') === containerPort ? [published] : [];
  });
}
