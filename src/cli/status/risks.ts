import type { AffectedApp__Output as AffectedApp } from '../../generated/covey/v1/AffectedApp.ts';
import type { AppRisk__Output as AppRisk } from '../../generated/covey/v1/AppRisk.ts';
import type { NodeLoss__Output as NodeLoss } from '../../generated/covey/v1/NodeLoss.ts';
import { formatSize } from '../../lib/bytes.ts';
import { formatTable, sanitizeLine } from '../output.ts';

/** The number of apps that a table lists without `--all`. */
export const MAX_LISTED_APPS = 20;

const CAPACITY_TEXTS: Record<string, string> = {
  'no-memory': 'too little memory',
  'no-disk': 'too little disk',
};

const isShortOfCapacity = (risk: AppRisk | null): boolean =>
  Object.hasOwn(CAPACITY_TEXTS, risk?.capacity ?? '');
const capacityText = ({ capacity }: AppRisk): string => CAPACITY_TEXTS[capacity] ?? (capacity || '-');

function atRiskText({ atRiskSeconds, failover, unreplicated }: AppRisk): string {
  if (atRiskSeconds < 0) return failover === 'none' ? 'all' : 'unknown';
  if (atRiskSeconds === 0 && unreplicated.length > 0) return 'unreplicated data';
  return `${atRiskSeconds} s${unreplicated.length > 0 ? ' + unreplicated data' : ''}`;
}

/** Describes how soon the slave has the data of a writing request, and what the rounds cost. */
function replicationText({ durability, writeLagMs, bytesPerDay }: AppRisk): string {
  const state = durability === 'active' ? 'durable' : `durable (${durability})`;
  const parts = [
    ...(durability ? [state] : []),
    ...(writeLagMs > 0 ? [`${(writeLagMs / 1_000).toFixed(1)} s after a write`] : []),
    ...(bytesPerDay > 0 ? [`${formatSize(bytesPerDay)}/day`] : []),
  ];
  return parts.join(', ') || '-';
}

/** Sorts the least protected app first. */
function byExposure(one: AppRisk | null, other: AppRisk | null): number {
  const level = (risk: AppRisk | null) =>
    isShortOfCapacity(risk) ? 1 : ({ none: 0, manual: 2 }[risk?.failover ?? ''] ?? 3);
  const seconds = (risk: AppRisk | null) =>
    risk && risk.atRiskSeconds >= 0 ? risk.atRiskSeconds : Number.MAX_SAFE_INTEGER;
  return level(one) - level(other) || seconds(other) - seconds(one);
}

function appTable(heading: string, titles: string[], rows: string[][], showsAll: boolean): string {
  const listed = showsAll ? rows : rows.slice(0, MAX_LISTED_APPS);
  const omitted = rows.length - listed.length;
  const more = omitted > 0 ? [`… and ${omitted} more. Add \`--all\` to list them.`] : [];
  return [heading, formatTable(titles, listed, ''), ...more].join('\n');
}

/** Returns the section of `covey status` about the loss of each app's master. */
export function risksText(risks: readonly AppRisk[], showsAll: boolean): string {
  const count = (kind: string) => risks.filter(({ failover }) => failover === kind).length;
  const rows = risks
    .toSorted(byExposure)
    .map((risk) => [
      risk.app,
      risk.master,
      atRiskText(risk),
      risk.restartOn || '-',
      capacityText(risk),
      replicationText(risk),
      risk.reason ? `${risk.failover}: ${risk.reason}` : risk.failover,
    ]);
  return appTable(
    `Failover if an app's master is lost now (${count('automatic')} automatic, ${count('manual')} manual, ${count('none')} none):`,
    ['APP', 'MASTER', 'DATA AT RISK', 'RESTARTS ON', 'CAPACITY', 'REPLICATION', 'FAILOVER'],
    rows,
    showsAll,
  );
}

/** Returns whether the loss would leave an app or the cluster out of service until an operator acts. */
export const needsOperator = ({ keepsMajority, apps }: NodeLoss): boolean =>
  !keepsMajority || apps.some(({ effect, risk }) => effect === 'down' || isShortOfCapacity(risk));

const failoverCells = ({ risk }: AffectedApp): string[] =>
  risk ? [risk.restartOn || '-', atRiskText(risk), capacityText(risk)] : ['-', '-', '-'];
const newSlaveText = ({ newSlave, reason }: AffectedApp): string => newSlave || `none: ${reason}`;

const LOSS_SECTIONS: {
  effect: string;
  heading: string;
  titles: string[];
  cells: (app: AffectedApp) => string[];
}[] = [
  {
    effect: 'restarts',
    heading: 'Apps that restart automatically',
    titles: ['RESTARTS ON', 'DATA AT RISK', 'CAPACITY', 'NEW REPLICA'],
    cells: (app) => [...failoverCells(app), newSlaveText(app)],
  },
  {
    effect: 'down',
    heading: 'Apps that stay down',
    titles: ['MANUAL FAILOVER TO', 'DATA AT RISK', 'CAPACITY', 'REASON'],
    cells: (app) => [...failoverCells(app), app.reason],
  },
  {
    effect: 'stops',
    heading: 'Apps that stop on other nodes',
    titles: ['REASON'],
    cells: ({ reason }) => [reason],
  },
  {
    effect: 'loses-replica',
    heading: 'Apps that lose their replica',
    titles: ['NEW REPLICA'],
    cells: (app) => [newSlaveText(app)],
  },
  { effect: 'fewer-nodes', heading: 'Apps that continue on fewer nodes', titles: [], cells: () => [] },
];

/** Returns the output of `covey status --if-lost`. */
export function nodeLossText(loss: NodeLoss, showsAll: boolean): string {
  const { node, voters, votersLeft, keepsMajority } = loss;
  const counts = voters > 0 ? ` (${votersLeft} of ${voters} voters left)` : '';
  const consul = keepsMajority
    ? `Consul keeps its majority${counts}.`
    : `Consul loses its majority${counts}. Deploys, moves and failovers are not possible.`;
  const sorted = loss.apps.toSorted(
    (a, b) => byExposure(a.risk, b.risk) || Number(b.newSlave === '') - Number(a.newSlave === ''),
  );
  const sections = LOSS_SECTIONS.flatMap(({ effect, heading, titles, cells }) => {
    const rows = sorted.filter((each) => each.effect === effect).map((each) => [each.app, ...cells(each)]);
    return rows.length === 0
      ? []
      : appTable(`${heading} (${rows.length}):`, ['APP', ...titles], rows, showsAll);
  });
  const demands = loss.demands.map((each) => [
    each.node,
    ...[each.memoryBytes, each.freeMemoryBytes, each.diskBytes, each.freeDiskBytes].map(formatSize),
  ]);
  return [
    [`If ${node} is lost now:`, consul, ...loss.traffic].map(sanitizeLine).join('\n  '),
    ...(sections.length > 0 ? sections : ['No app is affected.']),
    formatTable(['NODE', 'MEMORY NEEDED', 'MEMORY FREE', 'DISK NEEDED', 'DISK FREE'], demands, ''),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}
