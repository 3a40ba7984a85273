import type { Container, Engine } from '../../docker/engine.ts';
import { stopOrder } from '../../docker/stop-order.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, warningFields, warningOnNode } from '../../lib/warnings.ts';
import { delayField, NOTABLE_DELAY_MS } from '../delays.ts';
import { warningsOfResult } from '../results.ts';
import type { ActionOptions } from './action.ts';

type StopOptions = Pick<ActionOptions, 'signal' | 'report'>;

/** The stop timeout during an undo. It is short because clients wait for the previous release. */
export const UNDO_GRACE_SECONDS = 2;

/** Returns the failed `pre_stop` hooks in the result of a step that stops containers. */
export const preStopWarningsOf = (result: unknown, node: string): Problem[] =>
  warningsOfResult(result).map((warning) => warningOnNode(node, warning));

/** Stops all containers of a project without removing them. Returns as `stopGracefully`. */
export async function stopContainers(
  engine: Engine,
  project: string,
  options: StopOptions,
): Promise<object | undefined> {
  return stopGracefully(engine, await engine.containers({ project, signal: options.signal }), options);
}

/**
 * Stops containers after their `pre_stop` hooks. Returns the step's result if a hook failed or a
 * container was slow.
 */
export async function stopGracefully(
  engine: Engine,
  containers: readonly Container[],
  options: StopOptions,
): Promise<object | undefined> {
  const warnings: Problem[] = [];
  const killed: string[] = [];
  const slow: string[] = [];
  const stop = async (container: Container) => {
    const { id, name, service, stopGraceSeconds } = container;
    options.report(`stopping ${name}`);
    const beganAt = performance.now();
    warnings.push(...(await runPreStopHooks(engine, container, options)));
    const signalledAt = performance.now();
    await engine.stopContainer(id);
    if (performance.now() - beganAt >= NOTABLE_DELAY_MS) slow.push(service);
    if (stopGraceSeconds > 0 && performance.now() - signalledAt >= stopGraceSeconds * 1_000)
      killed.push(service);
  };
  const startedAt = performance.now();
  await stopInDependencyOrder(engine, containers, { signal: options.signal, stop });
  const elapsedMs = performance.now() - startedAt;
  const delay =
    delayField('stop-signal-ignored', killed, elapsedMs) ?? delayField('slow-stop', slow, elapsedMs);
  return warnings.length > 0 ? { ...warningFields(warnings), ...delay } : delay;
}

/**
 * Runs a container's `pre_stop` hooks, and returns a warning if one fails. That must not prevent
 * the stop, or a broken hook would block the deploy that repairs it.
 */
export async function runPreStopHooks(
  engine: Pick<Engine, 'runPreStop'>,
  { id, name, hasPreStop, oneOff }: Container,
  { signal, report }: StopOptions,
): Promise<Problem[]> {
  const failure = hasPreStop && !oneOff ? await engine.runPreStop(id, { signal }) : undefined;
  if (failure === undefined) return [];
  const message = `The \`pre_stop\` hook of container ${name} failed: ${failure}`;
  report(message);
  return [createWarning('hook-failed', { subject: name, message })];
}

/**
 * Stops each container before the containers that it depends on, and unrelated ones in parallel.
 *
 * After a failure or an abort, no further stop starts, but those in progress are awaited. Docker
 * completes a stop even if its caller has gone, so an undo would find the container still running,
 * and it would exit afterwards.
 */
export async function stopInDependencyOrder(
  engine: Pick<Engine, 'stopContainer'>,
  containers: readonly Container[],
  {
    signal,
    stop = ({ id }) => engine.stopContainer(id),
  }: { signal: AbortSignal; stop?: (container: Container) => Promise<void> },
): Promise<void> {
  const order = stopOrder(containers);
  const stops = new Map<string, Promise<void>>();
  const failures: unknown[] = [];
  const stopOnce = (id: string): Promise<void> => {
    const stopping = stops.get(id) ?? stopAfterDependents(id);
    stops.set(id, stopping);
    return stopping;
  };
  const stopAfterDependents = async (id: string): Promise<void> => {
    await Promise.all((order.get(id) ?? []).map(stopOnce));
    if (failures.length > 0) return;
    try {
      signal.throwIfAborted();
      const container = containers.find((container) => container.id === id);
      if (container) await stop(container);
    } catch (thrown) {
      failures.push(thrown); // Thrown below, once the other stops have finished.
    }
  };
  await Promise.all(containers.map(({ id }) => stopOnce(id)));
  if (failures.length > 0) throw failures[0];
}
