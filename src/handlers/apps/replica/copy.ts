import { additionalNodes } from '../../../app/definition/balanced.ts';
import { hasPlainProject } from '../../../app/plain-project.ts';
import { assertNoVolumeLost } from '../../../app/record.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import type { BackgroundRunner } from '../../../engine/operations/background-preparation.ts';
import { surveyNode } from '../../../engine/operations/survey.ts';
import type { Step } from '../../../engine/plan.ts';
import { volumesWithReplicas } from '../../../engine/planner/replica.ts';
import { snapshotResult } from '../../../engine/results.ts';
import { sentBytesOf } from '../../../engine/runner.ts';
import { CoveyError } from '../../../lib/errors.ts';

/** @throws CoveyError `refused` if the master has lost data, or `to` runs a project of that name */
export async function assertReplicaPossible(
  operation: BackgroundRunner,
  { name, record }: ExistingRecord,
  to: string,
): Promise<void> {
  const volumes = volumesWithReplicas(record);
  // The current replica may then be the only copy.
  assertNoVolumeLost(
    { name, record },
    volumes,
    (await surveyNode(record.master, { operation, name, volumes })).volumes,
  );
  if (hasPlainProject(record) && !additionalNodes(record).includes(to))
    await surveyNode(to, { operation, name, volumes, unused: 'containers' });
}

/**
 * Runs the steps of `planReplicaCopy`, and checks that a failover to `to` would use the data that
 * they sent. Returns the number of bytes of volume data. Errors: `refused`, and those of the steps.
 */
export async function copyReplica(
  operation: BackgroundRunner,
  { name, to, steps }: { name: string; to: string; steps: readonly Step[] },
): Promise<number> {
  const results = new Map<string, unknown>();
  for (const { id, node, title, action } of steps)
    results.set(id, await operation.prepare(node, title, action));
  const send = steps.find(({ action }) => action.kind === 'send');
  if (!send) return 0;
  const { snapshots } = snapshotResult.parse(results.get(send.id));
  const volumes = Object.keys(snapshots);
  const { replicas } = await surveyNode(to, {
    operation,
    name,
    volumes,
    replicas: true,
    title: 'verify the replicas',
  });
  // A former master whose clock was ahead has snapshots of diverged data that look newer.
  const hidden = volumes.find((volume) => replicas[volume]?.snapshot !== snapshots[volume]);
  if (hidden === undefined) return sentBytesOf({ steps }, results);
  throw new CoveyError(
    'refused',
    `${to} cannot be the replica of ${name}: its newest snapshot of volume ${hidden} is ${replicas[hidden]?.snapshot ?? 'missing'}, but the master has just sent ${snapshots[hidden]}.`,
    {
      hint: `Check the clocks of both nodes, and run \`covey snapshot list ${name}\`. Or choose another node.`,
    },
  );
}
