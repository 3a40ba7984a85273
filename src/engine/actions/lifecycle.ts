import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { keepsAddressFor } from '../../docker/addresses/fixed-addresses.ts';
import type { SecretFiles } from '../../docker/compose/secret-files.ts';
import {
  refreshSecretVariables,
  restoreSecrets,
  type SavedSecrets,
  saveSecrets,
} from '../../docker/compose/secret-refresh.ts';
import type { Container } from '../../docker/engine.ts';
import { updateConfigsOfRelease } from '../../docker/stored-configs.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, warningFields } from '../../lib/warnings.ts';
import { warningsOfResult } from '../results.ts';
import { type ActionOptions, createLineReporter } from './action.ts';
import type { ComposeDeps } from './containers.ts';
import { type InFlightDeps, waitUntilDrained } from './drain.ts';
import { defineNodeStep, releaseLocationFields, serviceSubsetSchema } from './kind.ts';
import { updateStoredCode } from './release-files.ts';
import { preventAutomaticStart, restoreRestartPolicies } from './restart-policies.ts';
import { serviceContainers } from './service-containers.ts';
import { restartRelease } from './start-dependents.ts';
import { type RegainImage, startRelease } from './start-release.ts';
import {
  preStopWarningsOf,
  stopGracefully,
  stopInDependencyOrder,
  UNDO_GRACE_SECONDS,
} from './stop-containers.ts';

interface ResumeDeps extends ComposeDeps {
  regainImage: RegainImage;
  store: Parameters<typeof updateStoredCode>[0];
  secrets: Pick<SecretFiles, 'directory' | 'findStored'>;
}

interface RestartDeps extends ResumeDeps {
  /** The secrets that containers had before a restart, by project and operation ID. */
  savedSecrets: Map<string, SavedSecrets | undefined>;
}

/** How long the secrets from before a restart stay in memory for its undo. */
const SAVED_SECRETS_LIFETIME_MS = 30 * 60_000;

const selectionSchema = z.object({
  ...releaseLocationFields,
  underscores: z.boolean().optional(),
  /** The services of the node, if it is not the master. */
  services: serviceSubsetSchema,
  /** The services to start. Absent means all of the node's. */
  only: serviceSubsetSchema,
});
type Selection = z.output<typeof selectionSchema>;

/**
 * Waits for in-flight requests, then stops the services in `only`, or all of them, so that Docker
 * does not start them again. The routes must no longer send requests to them.
 */
export const haltStep = defineNodeStep({
  schema: z.object({ kind: z.literal('halt'), project: z.string(), only: serviceSubsetSchema }),
  run: async (deps: InFlightDeps, action, options) => {
    const { engine } = deps;
    const { signal } = options;
    const containers = await serviceContainers(engine, action, signal);
    const running = containers.filter(({ state }) => state === 'running').map(({ id }) => id);
    if (running.length > 0) await waitUntilDrained(deps, { project: action.project, only: running }, options);
    for (const container of containers) await preventAutomaticStart(engine, container, signal);
    return stopGracefully(engine, containers, options);
  },
  warnings: preStopWarningsOf,
  undo: null, // The record states that these services are stopped.
});

/** Starts stopped services of the recorded release. Undo: stops them, and keeps their containers. */
export const resumeStep = defineNodeStep({
  schema: selectionSchema.extend({ kind: z.literal('resume') }),
  app: 'starts',
  run: async (deps: ResumeDeps, { kind: _, ...selection }, options) => {
    await refreshSecretVariables(deps.secrets, selection, options.signal);
    const before = await serviceContainers(deps.engine, selection, options.signal);
    const warnings = [
      ...(await updateStoredCode(deps.store, selection.folder, options)),
      ...(await updateConfigsOfRelease(deps.compose, selection, options.signal)),
    ];
    await startSelection(deps, selection, options);
    warnings.push(...(await addressWarningsOf(deps, selection, before, options.signal)));
    return warnings.length > 0 ? warningFields(warnings) : undefined;
  },
  warnings: preStopWarningsOf,
  undo: async ({ engine }, action, _result, { signal }) => {
    const containers = await serviceContainers(engine, action, signal);
    for (const container of containers) await preventAutomaticStart(engine, container, signal);
    // A database may be recovering its data, so it gets its full grace period.
    await stopInDependencyOrder(engine, containers, { signal });
  },
});

/**
 * Stops services and starts them with the current secrets. Compose recreates a container only if
 * one of its variables has changed.
 *
 * Undo: starts the services with the secrets that they had before, unless the peer has restarted in
 * between. If they cannot start, that is reported and not retried, because retrying would block the
 * deploy that repairs the app.
 */
export const restartStep = defineNodeStep({
  schema: selectionSchema.extend({ kind: z.literal('restart') }),
  run: async (deps: RestartDeps, { kind: _, ...selection }, options) => {
    const { engine, savedSecrets } = deps;
    const { signal } = options;
    const key = savedSecretsKey(selection, options);
    if (!savedSecrets.has(key)) {
      savedSecrets.set(key, await saveSecrets(selection));
      setTimeout(() => savedSecrets.delete(key), SAVED_SECRETS_LIFETIME_MS).unref();
    }
    await refreshSecretVariables(deps.secrets, selection, signal);
    const before = await serviceContainers(engine, selection, signal);
    const result = await stopGracefully(engine, before, options);
    await startSelection(deps, selection, options);
    const warnings = await addressWarningsOf(deps, selection, before, signal);
    if (warnings.length === 0) return result;
    return { ...result, ...warningFields([...warningsOfResult(result), ...warnings]) };
  },
  warnings: preStopWarningsOf,
  undo: async (deps, { kind: _, ...selection }, _result, options) => {
    const { engine, savedSecrets } = deps;
    const { signal, report } = options;
    const saved = savedSecrets.get(savedSecretsKey(selection, options));
    const wereReplaced = saved !== undefined && (await restoreSecrets(selection, saved));
    // A container that is still stopping would not be started. Stopping it again waits for it.
    const stopping = await engine.stoppingContainers(selection.project, { signal });
    const containers = await serviceContainers(engine, selection, signal);
    await Promise.all(
      containers.map(({ id }) => {
        if (stopping.includes(id)) return engine.stopContainer(id, { signal });
        return wereReplaced && engine.stopContainer(id, { graceSeconds: UNDO_GRACE_SECONDS, signal });
      }),
    );
    try {
      const keepSecretFiles = saved !== undefined;
      await restartRelease(deps, selection, { signal, onLine: createLineReporter(report), keepSecretFiles });
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code === 'unavailable' || signal.aborted) throw thrown;
      return [`could not start the containers again: ${message}`];
    }
    return wereReplaced ? [PREVIOUS_SECRETS_REMARK] : [];
  },
});

const PREVIOUS_SECRETS_REMARK =
  'runs the containers with the previous values of their secrets. Correct the secrets, because the next start uses the stored values';

const savedSecretsKey = ({ project }: Selection, { mandate }: ActionOptions): string =>
  `${project} ${mandate.operation}`;

/** Warns about each started service that may have another address than its running dependents have resolved. */
async function addressWarningsOf(
  { engine }: ResumeDeps,
  { project, only }: Selection,
  before: readonly Container[],
  signal: AbortSignal,
): Promise<Problem[]> {
  if (only === undefined) return [];
  const running = (await serviceContainers(engine, { project }, signal)).filter(
    ({ state }) => state === 'running',
  );
  const mayHaveMoved = ({ service, networks }: Container) =>
    !before.some((each) => each.service === service && isDeepStrictEqual(each.networks, networks));
  return only.flatMap((subject) => {
    const moved = running.filter((each) => each.service === subject && mayHaveMoved(each));
    const callers = running
      .filter(({ service, dependsOn }) => !only.includes(service) && dependsOn.includes(subject))
      .filter((caller) => moved.some((each) => !keepsAddressFor(each, caller)));
    const names = [...new Set(callers.map(({ service }) => service))];
    if (names.length === 0) return [];
    return createWarning('address-changed', {
      subject,
      message: `Service ${subject} has no fixed address, so ${names.join(', ')} may still call its previous one.`,
      fix: `If requests to ${subject} fail, restart ${names.join(', ')} too.`,
    });
  });
}

async function startSelection(
  deps: ResumeDeps,
  selection: Selection,
  { signal, report }: ActionOptions,
): Promise<void> {
  await startRelease(deps, selection, { signal, onLine: createLineReporter(report) });
  const containers = await serviceContainers(deps.engine, selection, signal);
  await restoreRestartPolicies(deps, selection, containers, signal);
}
