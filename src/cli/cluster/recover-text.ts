// The text output of `covey cluster recover`.
import type { RecoverClusterReply__Output as RecoveryReply } from '../../generated/covey/v1/RecoverClusterReply.ts';
import { formatElapsed } from '../../lib/durations.ts';
import type { StrandedApp } from '../../workflows/recover-apps.ts';

/** An app that the recovery has not started. With `--json`, it is printed unchanged. */
export interface DownApp {
  app: string;
  code: string;
  message: string;
  hint: string;
}

const OFF_WARNING =
  'Make sure that the lost nodes are off. If they are only cut off, they keep running their apps.';

const appLines = (app: string, effect: string, fix = ''): string[] => [
  `  ${app}: ${effect}`,
  ...(fix ? [`    ${fix}`] : []),
];

/** Returns the apps of the reply for which the command runs no failover. */
const otherApps = ({ apps }: RecoveryReply, stranded: readonly StrandedApp[]): RecoveryReply['apps'] =>
  apps.filter(({ app }) => !stranded.some((each) => each.app.name === app));

function strandedLines({ app, replicaAgeSeconds, obstacle }: StrandedApp, lost: readonly string[]): string[] {
  const { name, master, slave, volumes, state, balanced } = app;
  if (obstacle) return appLines(name, `Stays down. ${obstacle.message}`, obstacle.hint);
  const age =
    replicaAgeSeconds < 0
      ? 'The age of its replica is unknown'
      : `Its replica was current ${formatElapsed(replicaAgeSeconds * 1_000)} ago`;
  const otherNodes = balanced
    .map(({ node }) => node)
    .filter((node) => node !== master && lost.includes(node));
  const sentences = [
    state === 'stopped' ? `Fails over to ${slave}, and stays stopped.` : `Starts on ${slave}.`,
    volumes.length === 0 ? 'It has no data.' : `${age}, and later writes stay on ${master}.`,
    ...(otherNodes.length > 0 ? [`Its services on ${otherNodes.join(', ')} are lost.`] : []),
  ];
  return appLines(name, sentences.join(' '));
}

export const planLines = (reply: RecoveryReply, stranded: readonly StrandedApp[]): string[] => [
  `Survivors: ${reply.survivors.join(', ')}`,
  `Lost nodes: ${reply.lost.join(', ') || 'none'}`,
  ...otherApps(reply, stranded).flatMap(({ app, effect, fix }) => appLines(app, effect, fix)),
  ...stranded.flatMap((each) => strandedLines(each, reply.lost)),
  'The recovery removes the lost nodes from the cluster. Changes that reached no survivor are lost.',
  OFF_WARNING,
  ...reply.responding.map((node) => {
    const hasFailovers = stranded.some(({ app, obstacle }) => app.master === node && !obstacle);
    const effect = hasFailovers ? ' Unless it is off when you confirm, its apps stay down.' : '';
    return `warning: A machine still responds at the address of ${node}.${effect}`;
  }),
];

export const resumedPlanLines = (lost: readonly string[], stranded: readonly StrandedApp[]): string[] => [
  'The cluster works, but some apps still have a lost master.',
  `Lost nodes: ${lost.join(', ')}`,
  ...stranded.flatMap((each) => strandedLines(each, lost)),
  ...(stranded.some(({ obstacle }) => !obstacle)
    ? [
        'If a lost node can be started, `covey cluster rejoin` on it starts its apps without a loss.',
        OFF_WARNING,
      ]
    : []),
];

export const recoveredLine = ({ survivors, backupDirectory }: RecoveryReply): string =>
  `Recovered the cluster on ${survivors.join(', ')}. Consul's previous data is in ${backupDirectory} there.`;

/** Returns the steps that are left to the operator, apart from those of the stranded apps. */
export function remainingAppLines(reply: RecoveryReply, stranded: readonly StrandedApp[]): string[] {
  const apps = otherApps(reply, stranded).filter(({ fix }) => fix);
  const hasFailovers = apps.some(({ state }) => state === 'needs-failover');
  return [
    ...apps.flatMap(({ app, fix }) => appLines(app, fix)),
    ...(hasFailovers ? ['To run all of these failovers, run `covey cluster recover --failover`.'] : []),
  ];
}

export function failoverResultLines(failedOver: readonly string[], down: readonly DownApp[]): string[] {
  const total = failedOver.length + down.length;
  if (total === 0) return [];
  return [
    '',
    `Failed over ${failedOver.length} of ${total} ${total === 1 ? 'app' : 'apps'}.`,
    ...down.flatMap(({ app, message, hint }) => appLines(app, `Stays down. ${message}`, hint)),
    ...(down.some(({ code }) => code !== 'refused')
      ? ['To retry the failovers, run `covey cluster recover --failover`.']
      : []),
  ];
}

export const nextStepLines = (lost: readonly string[]): string[] => [
  ...(lost.length > 0 ? [`Remove ${lost.join(', ')} from the DNS records that covey does not manage.`] : []),
  'Replace the lost nodes with `covey node add root@NODE`. If one returns, run `covey cluster rejoin` on it.',
];
