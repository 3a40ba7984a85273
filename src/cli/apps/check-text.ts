import { relative } from 'node:path';
import { replicationIntervalMs, schedulesOf, snapshotIntervalMs } from '../../app/definition/schedules.ts';
import type { Release } from '../../app/release.ts';
import { formatDuration } from '../../lib/durations.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { hasReason } from '../../lib/warnings.ts';
import { countText, indentMessage, sanitizeLine } from '../output.ts';
import {
  alignedSection,
  needLines,
  type PrintableSummary,
  portLines,
  summaryLines,
} from '../up/summary-text.ts';
import { createWarningPrinter } from '../warning-text.ts';
import type { ProjectCheckResult } from './check-project.ts';

/**
 * Returns the problems, or a summary of the release that a deploy would create. Appends the
 * CADDYFILEs if `showCaddyfile` is set.
 */
export function checkResultText(result: ProjectCheckResult, showCaddyfile: boolean): string {
  const { dir, problems, warningDetails, caddyfiles } = result;
  const lines =
    problems.length > 0
      ? [
          `${countText(problems.length, 'problem')} in ${dir}:`,
          ...problems.map(indentMessage),
          ...findingLines(result),
        ]
      : [verdictLine(result), ...detailLines(result)];
  lines.push(...createWarningPrinter().list(warningDetails));
  if (showCaddyfile) {
    for (const { service, caddyfile } of caddyfiles) lines.push('', `== ${service}`, caddyfile.trimEnd());
  }
  return lines.join('\n');
}

/** The warnings with which an app can be deployed, but is unlikely to work. */
const SERIOUS_WARNINGS = [
  { reason: 'service-unreachable', fault: 'a service is unreachable' },
  { reason: 'path-missing', fault: 'a path is missing' },
  { reason: 'variable-unset', fault: 'a variable has no value' },
] as const;

/** Returns the first line for a project that can be deployed. */
function verdictLine({ name, project, unprotected, warningDetails }: ProjectCheckResult): string {
  const count = unprotected.length;
  const faults = [
    ...(count > 0 ? [`${countText(count, 'data path')} ${count === 1 ? 'is' : 'are'} not protected`] : []),
    ...SERIOUS_WARNINGS.filter(({ reason }) =>
      warningDetails.some((warning) => hasReason(warning, reason)),
    ).map(({ fault }) => fault),
  ];
  const verdict = faults.length === 0 ? 'no problems found' : `valid, but ${faults.join(', and ')}`;
  return `${name ?? project}: ${verdict}`;
}

/** Returns the parts of the summary that matter even if the project cannot be deployed yet. */
const findingLines = ({ summary }: ProjectCheckResult): string[] =>
  summary === undefined ? [] : summaryLines({ ...summary, services: [], sites: [] });

function detailLines(result: ProjectCheckResult): string[] {
  const { release, summary } = result;
  if (release === undefined) return [];
  if (summary === undefined) return releaseLines(result, release);
  const ownSites = release.urls.filter((url) => !summary.sites.some((site) => site.url === url));
  return [
    ...summaryLines(summary),
    ...section('sites from CADDYFILE', release.caddyfile === '' || summary.sites.length > 0 ? [] : ownSites),
    ...section('services on several nodes', balancedLines(release)),
    ...section('secrets to set with `covey secret set APP NAME`', secretLines({ ...release, variables: [] })),
  ];
}

/** Returns the advice for a project that was checked for `covey app deploy` but not written for it. */
export function upAdviceText(dir: string, cwd: string): string {
  const path = relative(cwd, dir);
  const argument = path === '' ? '' : ` ${shellQuote(/^[.-]/.test(path) ? dir : path)}`;
  return [
    'This result applies to `covey app push` and `covey app deploy`. `covey up` serves the project at a domain,',
    'protects its data and stores its .env, without changes to its files. Check that, then deploy:',
    `  covey check${argument} --domain app.example.com`,
    `  covey up${argument} --domain app.example.com`,
  ].join('\n');
}

function publishedPorts({ host }: Release): PrintableSummary['ports'] {
  const ports = (host?.ports ?? []).map(({ service, from, to, protocol, address }) => ({
    service,
    published: from === to ? `${from}` : `${from}-${to}`,
    target: '',
    protocol,
    reach: /^(127\.|::1$)/.test(address) ? 'loopback' : 'master',
  }));
  // Each replica of a service has its own entry.
  return [...new Map(ports.map((port) => [JSON.stringify(port), port])).values()];
}

const externalNeeds = ({ host }: Release): string[] =>
  (host?.external ?? []).flatMap(({ kind, name }) => (kind === 'secret' ? [] : [`the ${kind} ${name}`]));

function releaseLines({ serviceJson, checks, unprotected }: ProjectCheckResult, release: Release): string[] {
  const schedules = schedulesOf(release.volumes);
  const volumes = release.volumes.map(({ full, driver, replicated, ofEach }) => {
    if (!replicated && !ofEach) return `${full}  not replicated (driver ${driver})`;
    const every = replicationIntervalMs({ slave: 'any', schedules }, full);
    const snapshots = snapshotIntervalMs({ slave: ofEach ? null : 'any', schedules }, full);
    const retention = schedules.find(({ volume }) => volume === full)?.retention;
    const replication = `replicated ${every === 0 ? 'only when the app moves' : `every ${formatDuration(every)}`}`;
    return [
      `${full}  ${ofEach ? 'one on each node' : replication}`,
      ...(snapshots === 0 ? [] : [`snapshots every ${formatDuration(snapshots)}`]),
      ...(retention === undefined ? [] : [`retention ${retention}`]),
    ].join(', ');
  });
  return [
    ...section(
      'containers',
      Object.entries(release.containers).map(([service, ct]) => `${service}  ${ct}`),
    ),
    ...section('sites', release.urls),
    ...section('services on several nodes', balancedLines(release)),
    ...section('app ports', appPortLines(release)),
    ...portLines(publishedPorts(release)),
    ...section('volumes', volumes),
    ...alignedSection(
      'not protected',
      unprotected.map(({ path, mounts }) => [path, mounts.filter((mount) => mount !== path).join(', ')]),
    ),
    ...needLines(externalNeeds(release)),
    ...section('secrets to set with `covey secret set APP NAME`', secretLines(release)),
    ...section(serviceJson ? 'checks from service.json' : 'checks', checks),
  ];
}

function secretLines({ host, variables = [] }: Release): string[] {
  const files = (host?.external ?? []).filter(({ kind }) => kind === 'secret');
  return [
    ...files.map(({ name, services }) => `${name}  file for ${services.join(', ')}`),
    ...variables.map(
      ({ name, services }) => `${name}  variable for ${services.join(', ')}; unset if the secret is missing`,
    ),
  ];
}

function balancedLines({ balanced }: Release): string[] {
  if (!balanced) return [];
  const { nodes, services } = balanced;
  const nodeList = nodes === 'all' ? 'all nodes' : `${nodes.join(', ')}, and the master`;
  return services.map((service) => `${service}  ${nodeList}`);
}

function section(title: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : [`${title}:`, ...items.map((item) => `  ${sanitizeLine(item)}`)];
}

/** Lists the ports that HAProxy opens, without the rules for ports 80 and 443. */
function appPortLines({ routes }: Release): string[] {
  const lines = (routes?.ports ?? []).flatMap(({ entry, published, count, reach }) =>
    entry && published
      ? [
          `${entry}  ${published}${count > 1 ? `-${published + count - 1}` : ''}${reach === 'loopback' ? ' on loopback' : ''}`,
        ]
      : [],
  );
  return [...new Set(lines)];
}
