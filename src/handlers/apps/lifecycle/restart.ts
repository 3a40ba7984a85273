import { additionalNodes } from '../../../app/definition/balanced.ts';
import { parseDeployDate } from '../../../app/record.ts';
import { assertNotImporting, isServiceStopped, runningServicesOf } from '../../../app/stopped.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { type LifecycleInput, planRestart } from '../../../engine/planner/lifecycle.ts';
import { runningImagesOf } from '../../../engine/planner/release-steps.ts';
import type { Progress } from '../../../generated/covey/v1/Progress.ts';
import type { RestartRequest__Output as RestartRequest } from '../../../generated/covey/v1/RestartRequest.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { StreamHandler } from '../../../rpc/handler.ts';
import type { Vault } from '../../secrets/index.ts';
import { runLifecycleOperation, servicesAreText } from './operation.ts';

interface RestartDeps extends EngineContext {
  vault: Pick<Vault, 'list'>;
}

/** Handles `Restart`, which restarts services with the current secrets and keeps the release. */
export function restartHandler(deps: RestartDeps): StreamHandler<RestartRequest, Progress> {
  return (request, call) =>
    runLifecycleOperation(deps, { kind: 'restart', request, call }, async (locked) => {
      const { operation, existing } = locked;
      const { record } = existing;
      assertNotImporting(existing, 'restart');
      const services = runningServicesOf(record, locked.services);
      if (services.length === 0 || request.services.some((service) => isServiceStopped(record, service)))
        throw stoppedError(existing, request.services);
      const input = { ...(await locked.survey()), services };
      assertMembersReachable(input);
      const known = runningImagesOf(
        input.survey,
        await servicesWithNewSecrets(deps, existing, operation.signal),
      );
      await operation.execute(planRestart(input, known), existing, 'unchanged', record.deploy_id ?? '');
    });
}

/** A restart in a script, for example after a change of a secret, must not end a recorded stop. */
function stoppedError(app: ExistingRecord, requested: readonly string[]): CoveyError {
  const named = requested.filter((service) => isServiceStopped(app.record, service));
  const subject = servicesAreText(app, named.length > 0 ? named : Object.keys(app.record.ct));
  return new CoveyError('refused', `${subject} stopped, so there is nothing to restart.`, {
    hint: `Run \`covey start ${[app.name, ...named].join(' ')}\`, which also uses the current secrets.`,
  });
}

/**
 * Unhealthy members restart first, so a majority is at risk only if one cannot be reached.
 * @throws CoveyError `refused`
 */
function assertMembersReachable({ existing, services, additionalSurveys }: LifecycleInput): void {
  const quorum = existing.record.balanced?.quorum?.filter((service) => services.includes(service)) ?? [];
  if (quorum.length === 0) return;
  const unreachable = additionalNodes(existing.record).filter((node) => !(node in additionalSurveys));
  if (unreachable.length > 0)
    throw new CoveyError(
      'refused',
      `Cannot reach the quorum member of ${quorum.join(', ')} on ${unreachable.join(', ')}. Restarting another member now could leave too few for a majority.`,
      { hint: `Bring ${unreachable.join(', ')} back, then run the command again.` },
    );
}

/** Returns the services with a secret that was set after the deploy. They may fail with it. */
async function servicesWithNewSecrets(
  { vault }: RestartDeps,
  { name: app, record }: ExistingRecord,
  signal: AbortSignal,
): Promise<string[]> {
  const used = [...(record.secrets ?? []), ...(record.variables ?? [])];
  if (used.length === 0) return [];
  const stored = await vault.list({ app, owner: record.owner }, signal);
  const deployedAt = parseDeployDate(record.deploy_date) ?? 0;
  return used.flatMap(({ name, services }) =>
    (stored.get(name)?.changed ?? 0) >= deployedAt ? services : [],
  );
}
