import { volumeCoOwners } from '../../app/claims.ts';
import { appModelOf } from '../../app/model.ts';
import { changeProtectionGoal, describeFailover, isTooSmallForFailover } from '../../app/protection-goal.ts';
import type { AppRecord, NamedRecord } from '../../app/record.ts';
import { deployCommandOf } from '../../app/suggested-commands.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { EngineContext } from '../../engine/context.ts';
import { runOperation } from '../../engine/operations/operation.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import { createPlanBuilder } from '../../engine/plan.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { failoverObstacleOf } from './readiness.ts';
import { failoverTestRow, readFailoverTest } from './test-state.ts';

/** Handles `Failover`, which returns an app's settings and what would prevent its failover. */
export function failoverHandler({
  kv,
  memory,
}: Pick<ClusterContext, 'kv' | 'memory'>): RpcHandlers['Cluster']['Failover'] {
  return async (request, { signal }) => {
    const existing = findApp(await loadRecords(kv, signal), request.app);
    const { name: app, record } = existing;
    const { master, slave } = record;
    const settings = describeFailover(record);
    const obstacle = settings.automatic ? ifAvailable(() => failoverObstacleOf(memory, existing)) : undefined;
    const test = failoverTestRow(app, await readFailoverTest(kv, existing, signal));
    return { app, master, slave: slave ?? '', settings, obstacle: obstacle ?? '', test };
  };
}

/**
 * Handles `SetFailover`. It only commits the record. The master then adapts its lease, and creates a
 * replica if one is missing.
 */
export function setFailoverHandler(deps: EngineContext): RpcHandlers['Cluster']['SetFailover'] {
  return (request, call) =>
    streamMessages(async (emit) => {
      const found = findApp(await loadRecords(deps.kv, call.signal), request.app);
      const { name: app } = found;
      // This is repeated under the lock. A request that fails here leaves no history.
      changeProtectionGoal(found.record, request, false);
      const operationRequest = {
        ...commonRequestFields(call, request, emit),
        app,
        kind: 'configure',
      } as const;
      await runOperation(deps, operationRequest, async (operation) => {
        const records = await loadRecords(deps.kv, operation.signal);
        const existing = findApp(records, app);
        assertCommitKnown(app, existing.record);
        if (request.failover === 'on') assertSoleOwnerOfVolumes(app, records.readable);
        const members = await deps.members();
        const goal = changeProtectionGoal(existing.record, request, isTooSmallForFailover(members));
        if (request.durable && goal.durable) assertDurableSupported(existing);
        const record = { ...existing.record, protection_goal: goal };
        const steps = createPlanBuilder(deps.node);
        const [subject, isOn] = request.durable
          ? ['durable writes', goal.durable]
          : ['automatic failover', goal.failover];
        steps.commit(`turn ${subject} ${isOn ? 'on' : 'off'}`);
        const plan = { app, operation: 'configure', steps: steps.list, warnings: [] } as const;
        await operation.execute(plan, existing, { record }, record.deploy_id ?? '');
      });
    });
}

function assertDurableSupported({ name, record }: NamedRecord): void {
  if (!appModelOf(record).usesSnapshotSets)
    throw new CoveyError(
      'refused',
      `${name} cannot have durable writes, because it is not from \`covey up\`.`,
      {
        hint: `Run \`covey app adopt ${name}\` first.`,
      },
    );
}

/** Two owners of a volume could fail over to different slaves, and each write to its own copy. */
function assertSoleOwnerOfVolumes(app: string, apps: readonly NamedRecord[]): void {
  const others = volumeCoOwners(app, apps);
  if (others.length === 0) return;
  throw new CoveyError(
    'refused',
    `${app} cannot fail over automatically, because one of its volumes also belongs to ${others.join(', ')}.`,
    { hint: 'Give the volume one owner. See docs/reference/apps.md, "Sharing volumes and networks".' },
  );
}

function assertCommitKnown(app: string, record: AppRecord): void {
  if (record.commit !== undefined) return;
  throw new CoveyError(
    'refused',
    `The running commit of ${app} is unknown, because another program wrote its record.`,
    {
      hint: `Deploy the app once with \`${deployCommandOf(record)}\`, which records the commit.`,
    },
  );
}
