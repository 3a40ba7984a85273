// The failovers of `covey cluster recover`. Each is the `Deploy` call of `covey failover now`.
import { randomUUID } from 'node:crypto';
import type { App__Output as App } from '../generated/covey/v1/App.ts';
import type { AppsReply__Output as AppsReply } from '../generated/covey/v1/AppsReply.ts';
import type { DeployRequest } from '../generated/covey/v1/DeployRequest.ts';
import type { StatusReply__Output as StatusReply } from '../generated/covey/v1/StatusReply.ts';
import type { VolumesReply__Output as VolumesReply } from '../generated/covey/v1/VolumesReply.ts';
import { asCoveyError, CoveyError, ignoreCode } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import type { Problem } from '../lib/problem.ts';
import { retry } from '../lib/retry.ts';
import { shellQuote } from '../lib/shell-quote.ts';
import { hasReason, readWarnings, type WarningReason } from '../lib/warnings.ts';
import { dependsOn, providersFirst } from '../placement/sharing.ts';
import type { ClusterCalls } from './calls.ts';

/** The peers need a moment to reconnect to the Consul agents that the recovery has restarted. */
const RECONNECT_RETRY = { intervalMs: 500, timeoutMs: 30_000 };

/** The warnings of a plan that would start the app without a part of its data. */
const MISSING_DATA_REASONS: readonly WarningReason[] = [
  'volume-not-moved',
  'data-not-replicated',
  'unprotected-writes',
];

/** An app whose master is lost. */
export interface StrandedApp {
  app: App;
  /** The replica has all writes except those of this many past seconds. -1 if that is unknown. */
  replicaAgeSeconds: number;
  /** Why the app is not failed over. Undefined if it is. */
  obstacle: CoveyError | undefined;
}

/**
 * Returns the apps whose master is lost, in the order in which they can start. It needs no Consul
 * leader, because the peer responds from its caches.
 */
export async function findStrandedApps(
  { call }: Pick<ClusterCalls, 'call'>,
  isLost: (node: string) => boolean,
  signal: AbortSignal,
): Promise<StrandedApp[]> {
  // A slow peer, or one with empty caches, must still be able to recover. Each failover checks its replicas.
  const query = <Reply>(method: string) =>
    call<Reply>(method, {}, signal).catch(ignoreCode('unavailable')).catch(ignoreCode('timeout'));
  const [listed, status, volumes] = await Promise.all([
    query<AppsReply>('Apps'),
    query<StatusReply>('Status'),
    query<VolumesReply>('Volumes'),
  ]);
  const apps = (listed?.apps ?? []).filter(({ master }) => master !== '' && isLost(master));
  const stranded: StrandedApp[] = [];
  for (const app of providersFirst(apps)) {
    const missing = (volumes?.volumes ?? [])
      .filter((each) => each.app === app.name && each.lagMs < 0)
      .map(({ volume }) => volume);
    const down = stranded.filter(({ obstacle }) => obstacle).map((each) => each.app);
    stranded.push({
      app,
      replicaAgeSeconds: status?.risks.find((each) => each.app === app.name)?.atRiskSeconds ?? -1,
      obstacle: dataObstacleOf(app, isLost, missing) ?? providerObstacleOf(app, down),
    });
  }
  return stranded;
}

const rejoinHint = ({ master }: App): string =>
  `If ${master} can be repaired, run \`covey cluster rejoin\` there.`;

function dataObstacleOf(
  app: App,
  isLost: (node: string) => boolean,
  missingVolumes: readonly string[],
): CoveyError | undefined {
  const { name, master, slave, volumes, unreplicated, importing } = app;
  const hasData = volumes.length > 0;
  const withoutReplica = (message: string) =>
    new CoveyError('refused', message, {
      hint:
        `${rejoinHint(app)} Otherwise run \`covey app destroy ${shellQuote(name)} --lost\` and ` +
        `${hasData ? 'restore it from a backup (docs/guides/restore-backup.md)' : 'deploy it again'}.`,
    });
  if (slave === '' || isLost(slave)) return withoutReplica('It has no surviving replica.');
  if (importing) return withoutReplica('Its import has not finished.');
  if (missingVolumes.length > 0)
    return withoutReplica(`${slave} has no copy of volume ${missingVolumes.join(', volume ')}.`);
  if (unreplicated.length === 0) return undefined;
  return missingDataError(app, `Only ${master} has the data in ${unreplicated.join(', ')}.`);
}

const missingDataError = (app: App, message: string): CoveyError =>
  new CoveyError('refused', message, {
    hint: `${rejoinHint(app)} To start the app without that data, run \`covey failover now ${shellQuote(app.name)}\`.`,
  });

function providerObstacleOf(app: App, down: readonly App[]): CoveyError | undefined {
  const provider = down.find((other) => dependsOn(app, other));
  return (
    provider &&
    new CoveyError('refused', `It uses a network or a volume of ${provider.name}, which stays down.`, {
      hint: `When ${provider.name} runs, run \`covey cluster recover --failover\` again.`,
    })
  );
}

/** Gives an obstacle to the apps of the masters that are not off, because they may still run there. */
export function withRespondingMasters(
  stranded: readonly StrandedApp[],
  responding: readonly string[],
): StrandedApp[] {
  return stranded.map((each) => {
    const { master } = each.app;
    if (each.obstacle || !responding.includes(master)) return each;
    const message = `A machine still responds at the address of ${master}, so the app may be running there.`;
    const hint = `Make sure that ${master} is off, then run \`covey cluster recover --failover\` again. If another machine has its address now, run \`covey failover now ${each.app.name}\`.`;
    return { ...each, obstacle: new CoveyError('refused', message, { hint }) };
  });
}

export interface FailoverCalls extends ClusterCalls {
  /** Runs a failover, and shows its progress. */
  failOver(request: DeployRequest): Promise<unknown>;
}

/**
 * Fails over the apps that have no obstacle, one at a time. Yields each app with its error if it
 * stays down. Continues after a failure, and throws only after an abort.
 */
export async function* failOverStrandedApps(
  calls: FailoverCalls,
  stranded: readonly StrandedApp[],
  signal: AbortSignal,
): AsyncGenerator<{ app: App; error: CoveyError | undefined }> {
  const down: App[] = [];
  for (const { app, obstacle } of stranded) {
    let error = obstacle ?? providerObstacleOf(app, down);
    try {
      if (!error) await failOverApp(calls, app, signal);
    } catch (thrown) {
      if (signal.aborted) throw thrown;
      error = asCoveyError(thrown);
    }
    if (error) down.push(app);
    yield { app, error };
  }
}

async function failOverApp(calls: FailoverCalls, app: App, signal: AbortSignal): Promise<void> {
  const { name, repo, branch, master, slave } = app;
  // A lock of the lost master is released only when its session expires, so the call waits.
  const request = { repo, branch, master: slave, fromReplica: true, sameCommit: true, wait: true };

  /** Returns undefined if the app has already failed over. */
  async function planFailover(): Promise<Problem[] | undefined> {
    // The operator has confirmed a plan from cached records, and others may have acted since.
    const current = (await calls.call<AppsReply>('Apps', {}, signal)).apps.find((each) => each.name === name);
    if (current?.master === slave) return undefined;
    if (current?.master !== master || current.slave !== slave)
      throw new CoveyError('conflict', 'Its record has changed since the plan was shown.', {
        hint: 'Run `covey cluster recover --failover` again.',
      });
    const warnings: Problem[] = [];
    for await (const { plan } of calls.deploy({ ...request, planOnly: true }, signal))
      warnings.push(...readWarnings(plan ?? {}));
    return warnings;
  }

  const shouldRetry = ({ code }: CoveyError) => code === 'unavailable';
  const warnings = await retry(planFailover, { ...RECONNECT_RETRY, shouldRetry }, signal);
  if (warnings === undefined) return;
  // The records of older versions do not list their unreplicated data, so only the plan shows it.
  const missing = warnings.filter((each) => MISSING_DATA_REASONS.some((reason) => hasReason(each, reason)));
  if (missing.length > 0) throw missingDataError(app, joinSentences(missing.map(({ message }) => message)));
  await calls.failOver({ ...request, requestId: randomUUID() });
}
