import { isConfigSeed } from '../../app/settings/data/config-volumes.ts';
import type { DifferenceId } from '../../app/settings/differences.ts';
import type { Entrance__Output as Entrance } from '../../generated/covey/v1/Entrance.ts';
import { entranceRow } from '../entrance-text.ts';
import { alignRows } from '../output.ts';

/** The fields that a plan's summary and the summary of a local analysis have in common. */
export interface PrintableSummary {
  services: readonly { name: string; image: string; built: boolean; prefersImage?: boolean | undefined }[];
  sites: readonly { url: string; service: string; port: number }[];
  ports: readonly { service: string; published: string; target: string; protocol: string; reach: string }[];
  paths: readonly PrintablePath[];
  needs: readonly string[];
  differences: readonly { id: string; message: string; fix: string }[];
}

interface PrintablePath {
  path: string;
  mounts: readonly string[];
  protection: string;
  unprotected: boolean;
  volume?: string | undefined;
  seed?: string | undefined;
  seedIsEmpty?: boolean | undefined;
}

const PORT_REACH: Readonly<Record<string, string>> = {
  'every-node': 'open on every node',
  master: 'open on the master only',
  loopback: "private: open on the master's loopback address",
  site: 'not opened: the site replaces it',
  closed: 'not opened',
};

const PROTECTION: Readonly<Record<string, string>> = {
  replicated: 'replicated',
  code: 'replicated',
  'per-node': 'one volume on each node',
  cache: 'cache: not replicated or backed up',
  release: 'part of the release: each deploy replaces it',
  host: 'stays on the node',
  external: 'external volume: stays on the node',
  undecided: 'needs `--data` or `--host-path`',
};

/** Short names for the differences that most apps have, and that put neither data nor privacy at risk. */
const COMMON_DIFFERENCES: ReadonlyMap<string, string> = new Map<DifferenceId, string>([
  ['project-name', 'other container names'],
  ['proxied-requests', 'proxied requests'],
  ['release-files', 'copied project files'],
  ['log-rotation', 'rotated logs'],
]);

export interface SummaryTextOptions {
  /** True to abridge the parts that most apps have in common. */
  isBrief?: boolean;
  /** False if the app has no slave, so that its volumes have no replica. */
  hasReplica?: boolean;
  /** Returns false for a volume that keeps its data. By default, every volume is new. */
  isNewVolume?: (volume: string) => boolean;
  /** The entrances of a plan. They replace the summary's sites and ports, which lack the app's rules. */
  entrances?: readonly Entrance[] | undefined;
}

/** Returns the sections of a summary: services, entrances, data, needs and differences. */
export function summaryLines(summary: PrintableSummary, options: SummaryTextOptions = {}): string[] {
  const { services, sites, ports, paths, needs, differences } = summary;
  const { isBrief = false, entrances } = options;
  return [
    ...alignedSection(
      'services',
      services.map((service) => [service.name, imageText(service)]),
    ),
    ...(entrances
      ? alignedSection('entrances', entrances.map(entranceRow))
      : [...siteLines(sites), ...portLines(ports)]),
    ...alignedSection(
      'data',
      paths.flatMap((path) => pathRows(path, options)),
    ),
    ...needLines(needs),
    ...alignedSection('differences from docker compose', differenceRows(differences, isBrief)),
  ];
}

const siteLines = (sites: PrintableSummary['sites']): string[] =>
  alignedSection(
    'sites',
    sites.map(({ url, service, port }) => [url, port === 0 ? service : `${service}:${port}`]),
  );

function differenceRows(differences: PrintableSummary['differences'], isBrief: boolean): string[][] {
  const common = isBrief ? differences.filter(({ id }) => COMMON_DIFFERENCES.has(id)) : [];
  const names = common.map(({ id }) => COMMON_DIFFERENCES.get(id)).join(', ');
  return [
    ...differences.filter((each) => !common.includes(each)).map(({ message, fix }) => [`${message} ${fix}`]),
    ...(common.length > 0 ? [[`As in most apps: ${names}. \`--plan\` has the details.`]] : []),
  ];
}

function imageText({ image, built, prefersImage }: PrintableSummary['services'][number]): string {
  if (!built) return image;
  return prefersImage
    ? `${image} if it is available. Otherwise built from the source, and from then on after each change`
    : 'built from the source';
}

export function portLines(ports: PrintableSummary['ports']): string[] {
  const rows = ports.map(({ service, published, target, protocol, reach }) => [
    `${published || 'any'}/${protocol}`,
    target === '' ? service : `${service}:${target}`,
    PORT_REACH[reach] ?? reach,
  ]);
  return alignedSection('ports', rows);
}

export const needLines = (needs: readonly string[]): string[] =>
  alignedSection(
    'the nodes must provide',
    needs.map((need) => [need]),
  );

/** Returns one row for each mount. Only the first one has the path and its protection. */
function pathRows(path: PrintablePath, options: SummaryTextOptions): string[][] {
  const [first = '', ...others] = path.mounts;
  const name = path.path === first ? '(unnamed)' : path.path;
  return [[name, first, protectionText(path, options)], ...others.map((mount) => ['', mount, ''])];
}

function protectionText(path: PrintablePath, { hasReplica = true, isNewVolume }: SummaryTextOptions): string {
  const { protection, unprotected, seed, seedIsEmpty, volume = '' } = path;
  const text =
    ['replicated', 'code'].includes(protection) && !hasReplica
      ? 'on the master only (no replica)'
      : (PROTECTION[protection] ?? protection);
  if (unprotected) return `NOT PROTECTED, ${text}`;
  if (protection === 'code') return `${text}, each deploy updates the source's files`;
  if (protection !== 'replicated' || isNewVolume?.(volume) === false) return text;
  if (seed && isConfigSeed(seed)) return `${text}, follows its content until it is edited`;
  return `${text}, ${seed && !seedIsEmpty ? 'filled once from the source' : 'starts empty'}`;
}

/** Returns a title and indented rows with aligned columns, or nothing if there are no rows. */
export function alignedSection(title: string, rows: readonly (readonly string[])[]): string[] {
  if (rows.length === 0) return [];
  return [`${title}:`, ...alignRows(rows).map((line) => `  ${line}`.trimEnd())];
}
