import { randomUUID } from 'node:crypto';
import { type PastOperation, usualStartupMs } from '../../../app/history.ts';
import type { RehearsedRelease } from '../../../app/rehearsal.ts';
import { loadRecords } from '../../../cluster/records.ts';
import { recordAppCall } from '../../../engine/operations/call-history.ts';
import { loadHistory } from '../../../engine/operations/log.ts';
import { type AppOperation, runOperation } from '../../../engine/operations/operation.ts';
import { STEP_IDLE_TIMEOUT_MS } from '../../../engine/operations/remote-steps.ts';
import type { Rehearsal__Output as Rehearsal } from '../../../generated/covey/v1/Rehearsal.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { type CopyResult, readCopyEvents, withCopyProgress } from '../../containers/index.ts';
import { prepareRelease, resolveDeployRequest } from '../deploy/deploy-release.ts';
import type { DeployDeps, RequestedRelease } from '../deploy/stages.ts';
import { admitRehearsal } from './admit.ts';
import { recordPassedRehearsal, recordStartedRehearsal } from './rehearsed-release.ts';
import { fetchStepOn, stageRelease } from './stage.ts';

type RehearsalInput = RequestedRelease & { rehearsal: Rehearsal };

/** A copy that runs on another node, and no longer needs the app's lock. */
interface StartedRehearsal {
  release: RehearsedRelease;
  result: Promise<CopyResult>;
  /** Returns how long a deploy would hold requests if the changed services take this long to start. */
  waitAfter(startupMs: number): number;
}

/**
 * Tests a release on an isolated copy of the app's data. The app's lock is held only until the copy
 * is loaded, so that a long migration delays no failover and no other operation.
 * @throws CoveyError `failed` with the reason `rehearsal-failed` if the release does not work; those of a deploy
 */
export async function rehearseRelease(deps: DeployDeps, input: RehearsalInput): Promise<void> {
  const { app, by, emit } = input.request;
  const begun = Date.now();
  const stop = new AbortController();
  // The lock's signal aborts when it is released, so the copy gets the caller's.
  const signal = AbortSignal.any([input.request.signal, stop.signal]);
  const request = {
    ...input.request,
    // The release directory is named after the ID and removed afterwards, so no deploy may have that ID.
    requestId: randomUUID(),
    isRehearsal: true,
    dryRun: false,
    discardsWrites: true,
  } as const;
  try {
    let started: StartedRehearsal | undefined;
    await runOperation(deps, request, async (operation) => {
      if (!(await input.isFinished?.(operation))) started = await startCopy(deps, operation, input, signal);
    });
    if (started === undefined) return;
    const { node, found, startupMs = 0 } = await started.result;
    const isDeployable = Object.keys(input.rehearsal.images).length === 0;
    if (isDeployable) await recordPassedRehearsal(deps.kv, app, started.release, signal);
    await recordAppCall(deps, { app, operation: 'rehearse', by, begun, summary: found });
    const rehearsal = { id: isDeployable ? started.release.id : '', node, found };
    const waitMs = started.waitAfter(startupMs);
    emit({ outcome: { app, elapsedMs: Date.now() - begun, rehearsal: { ...rehearsal, waitMs } } });
  } catch (error) {
    await recordAppCall(deps, { app, operation: 'rehearse', by, begun, error });
    throw error;
  } finally {
    stop.abort();
  }
}

async function startCopy(
  deps: DeployDeps,
  operation: AppOperation,
  { request, rehearsal, resolveSpec }: RehearsalInput,
  copySignal: AbortSignal,
): Promise<StartedRehearsal> {
  const { app, requestId: id, emit, signal } = operation;
  const records = await loadRecords(deps.kv, signal);
  const existing = records.readable.find(({ name }) => name === app);
  if (!existing)
    throw new CoveyError('not-found', `There is no app ${app} yet, so there is no data to rehearse on.`, {
      hint: 'Deploy the app without `--rehearse` first.',
    });
  const requested = await resolveDeployRequest(deps, operation, { records, existing }, async (state) => ({
    ...(await resolveSpec(state, operation)),
    ...(Object.keys(rehearsal.images).length > 0 && { otherTags: rehearsal.images }),
  }));
  const node = admitRehearsal(requested, existing);
  const history = (await loadHistory(deps.kv, app, signal)) ?? [];
  await recordStartedRehearsal(deps.kv, app, id, signal);
  const planned = await prepareRelease(deps, requested);
  const { plan, input } = planned;
  const { master, commit = '', settings } = input.record;
  try {
    const { copy, images } = await stageRelease(operation, planned, node);
    const message = { app, copy: JSON.stringify({ ...copy, holdExtensionMs: 2 * usualStartupMs(history) }) };
    let isLoaded = false;
    const loaded = Promise.withResolvers<void>();
    const shown = { app, node, operation: 'rehearse', loadTitle: 'clone the data', services: plan.services };
    const result = withCopyProgress(shown, emit, (report) =>
      readCopyEvents(
        deps.peer(node).RehearseRelease(message, { signal: copySignal, idle: STEP_IDLE_TIMEOUT_MS }),
        (phase, detail) => {
          isLoaded = phase !== 'load';
          if (isLoaded) loaded.resolve();
          report(phase, detail);
        },
      ),
    ).catch((thrown: unknown) => {
      throw isLoaded ? explainFailure(app, thrown) : thrown;
    });
    await Promise.race([loaded.promise, result]);
    const replaces = existing.record.deploy_id ?? '';
    return {
      release: { id, by: request.by, replaces, commit, images, ...(settings && { settings }) },
      result,
      waitAfter: (startupMs) => (copy.awaitedServices.length === 0 ? 0 : startupMs + usualStopMs(history)),
    };
  } finally {
    const onSlave = fetchStepOn(plan, node);
    if (onSlave) await operation.forget(node, onSlave.title, onSlave.action);
    await operation.forget(master, 'fetch', requested.fetch);
  }
}

/** Returns the part of the last hold that was not the startup: the drain, the stop and the snapshot. */
function usualStopMs(history: readonly PastOperation[]): number {
  const { held = 0, startup = 0 } =
    history.findLast(
      (each) =>
        each.operation === 'deploy' && each.held && each.startup && each.from?.master === each.to?.master,
    ) ?? {};
  return Math.max(0, held - startup);
}

/** Blames the release only if the copy has failed although it lacked nothing of the app. */
function explainFailure(app: string, thrown: unknown): unknown {
  const { code, reason, message, hint } = asCoveyError(thrown);
  if (code !== 'failed' || reason === 'copy-differs') return thrown;
  return new CoveyError(code, `The new release of ${app} failed the rehearsal. ${message}`, {
    cause: thrown,
    reason: 'rehearsal-failed',
    ...(hint && { hint }),
  });
}
