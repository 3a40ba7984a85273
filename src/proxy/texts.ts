import { createTwoFilesPatch, FILE_HEADERS_ONLY } from 'diff';
import type { ClusterView } from '../cluster/view.ts';
import { type CaddyApp, type CaddySettings, renderCaddy, renderCaddyPart } from '../render/caddy.ts';
import { balanceSections } from '../render/haproxy/balance.ts';
import { renderHaproxy, renderHaproxyApp, renderHaproxySwarm } from '../render/haproxy/config.ts';
import { hostsOfDomains, renderDomainMap } from '../render/haproxy/domains.ts';
import { formatHaproxySection } from '../render/haproxy/parts.ts';
import { createPortAccess } from '../render/haproxy/port-access.ts';
import type { HaproxySettings } from '../render/haproxy/settings.ts';
import { type HaproxyConfigPart, isSwarmPart, splitHaproxyParts } from './swarm.ts';

/** The parts of all apps and swarm keys for a node's proxies, by name. */
export interface ProxyParts {
  caddy: ReadonlyMap<string, CaddyApp>;
  haproxy: ReadonlyMap<string, HaproxyConfigPart>;
  /** The app that currently owns each host. */
  hosts?: ReadonlyMap<string, string>;
}

/** The configuration files of a node's proxies by file name, or one app's share of them. */
export interface ProxyFiles {
  'haproxy.cfg': string;
  'domains.map': string;
  Caddyfile: string;
}

export interface ProxyFileSettings {
  node: string;
  caddy: CaddySettings;
  haproxy: HaproxySettings;
}

/** Renders the complete files. */
export function renderProxyFiles(
  parts: ProxyParts,
  members: ClusterView['members'],
  settings: ProxyFileSettings,
): ProxyFiles {
  const { node } = settings;
  const routed = splitHaproxyParts(parts.haproxy);
  return {
    'haproxy.cfg': renderHaproxy({ node, members, ...routed, settings: settings.haproxy }),
    'domains.map': renderDomainMap({ ...routed, held: parts.hosts ?? new Map() }).text,
    Caddyfile: renderCaddy({ node, apps: [...parts.caddy.values()], settings: settings.caddy }),
  };
}

/**
 * Renders the share of one app or `swarm/<key>`: its rules in the built-in frontends, its sections,
 * its map entries and its sites.
 */
export function renderProxyFilesOfApp(
  app: string,
  parts: ProxyParts,
  members: ClusterView['members'],
  { node, caddy: settings, haproxy: haproxySettings }: ProxyFileSettings,
): ProxyFiles {
  const haproxy = parts.haproxy.get(app);
  const caddy = parts.caddy.get(app);
  const { apps } = splitHaproxyParts(parts.haproxy);
  const withPortAccess = createPortAccess(apps, { node, members, settings: haproxySettings });
  const rendered =
    haproxy &&
    (isSwarmPart(haproxy)
      ? renderHaproxySwarm(haproxy, haproxySettings)
      : withPortAccess(haproxy, renderHaproxyApp(haproxy, node, haproxySettings)));
  const rules = (['http', 'https'] as const).flatMap((scheme) => {
    const lines = rendered?.[`${scheme}Rules`] ?? [];
    return lines.length === 0 ? [] : [formatHaproxySection(`frontend ${scheme}-in`, lines)];
  });
  const balanced =
    haproxy && !isSwarmPart(haproxy) ? balanceSections(haproxy, members, node, haproxySettings) : [];
  const hosts = new Set(haproxy ? hostsOfDomains(app, haproxy.domains) : []);
  const { entries } = renderDomainMap({
    ...splitHaproxyParts(parts.haproxy),
    held: parts.hosts ?? new Map(),
  });
  return {
    'haproxy.cfg': [...rules, ...balanced, ...(rendered?.sections ?? []).map(({ text }) => text)].join('\n'),
    'domains.map': entries
      .filter(([host]) => hosts.has(host))
      .map(([host, backend]) => `${host} ${backend}\n`)
      .join(''),
    Caddyfile:
      caddy?.master === node && caddy.caddyfile.trim() !== '' ? renderCaddyPart(caddy, settings) : '',
  };
}

/** The time limit for finding a minimal diff. The search blocks the event loop. */
const DIFF_TIMEOUT_MS = 1_000;

/**
 * Returns a unified diff from the live file to the one that the records specify, or an empty string
 * if they are equal.
 */
export function diffProxyFile(name: keyof ProxyFiles, live: string, desired: string): string {
  if (live === desired) return '';
  const names = [`live/${name}`, `records/${name}`] as const;
  const options = { context: 3, headerOptions: FILE_HEADERS_ONLY };
  const found = createTwoFilesPatch(...names, live, desired, undefined, undefined, {
    ...options,
    timeout: DIFF_TIMEOUT_MS,
  });
  // The search timed out on two very different files, so show all lines as replaced.
  return (
    found ??
    [`--- ${names[0]}`, `+++ ${names[1]}`, ...prefixLines('-', live), ...prefixLines('+', desired), ''].join(
      '\n',
    )
  );
}

function prefixLines(sign: string, text: string): string[] {
  return text
    .replace(/\n$/, '')
    .split('\n')
    .map((line) => sign + line);
}
