import type { PlanReply__Output as PlanReply } from '../generated/covey/v1/PlanReply.ts';
import { hasReason, readWarnings } from '../lib/warnings.ts';
import type { ClusterCalls } from './calls.ts';
import { type DrainMove, type DrainPlan, planDrain } from './drain-plan.ts';

type PlanInput = Parameters<typeof planDrain>;

/**
 * Repeats `planDrain` until each new slave could take its app over, or no better node is left. Only
 * the chosen nodes are checked.
 * @throws CoveyError as `planDrain`
 */
export async function planDrainWithReadySlaves(
  calls: Pick<ClusterCalls, 'call'>,
  spec: PlanInput[0],
  { apps, nodes }: PlanInput[1],
  signal: AbortSignal,
): Promise<DrainPlan> {
  const checked = new Map(apps.map(({ name, master, slave }) => [name, new Set(['', master, slave])]));
  const blocked = new Map<string, string[]>();
  for (;;) {
    const withBlocked = apps.map((app) => ({ ...app, blockedSlaves: blocked.get(app.name) ?? [] }));
    const plan = planDrain(spec, { apps: withBlocked, nodes });
    let isFinal = true;
    for (const move of plan.moves) {
      const { app, to } = move;
      if (checked.get(app)?.has(to.slave)) continue;
      checked.get(app)?.add(to.slave);
      if (!(await isSlaveBlocked(calls, move, signal))) continue;
      blocked.set(app, [...(blocked.get(app) ?? []), to.slave]);
      isFinal = false;
    }
    if (isFinal) return plan;
  }
}

/** Plans a change of only the slave, which fetches nothing and takes no lock. */
async function isSlaveBlocked(
  calls: Pick<ClusterCalls, 'call'>,
  { repo, branch, from, to }: DrainMove,
  signal: AbortSignal,
): Promise<boolean> {
  const deploy = { repo, branch, master: from.master, slave: to.slave, sameCommit: true };
  try {
    const { plan } = await calls.call<PlanReply>('Plan', { deploy }, signal);
    return readWarnings(plan ?? {}).some((warning) => hasReason(warning, 'failover-blocked'));
  } catch (thrown) {
    if (signal.aborted) throw thrown;
    // One app, such as a locked one, must not prevent the drain. Its move reports a lasting error.
    return false;
  }
}
