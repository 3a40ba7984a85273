import { z } from 'zod';
import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import type { ExecSession } from '../../docker/exec.ts';
import type { ExecInput, ExecInput__Output } from '../../generated/covey/v1/ExecInput.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { findAppContainers, resolveContainerNode } from './app-containers.ts';

/** Runs a command in a container of an app, on the requested node or else on the app's master. */
export function execHandler(
  deps: Pick<ClusterContext, 'kv' | 'members' | 'peer' | 'logger'>,
): RpcHandlers['Cluster']['Exec'] {
  return async function* (inputs, { signal, caller }) {
    const { start, first, rest } = await readExecStart(inputs);
    const { app, service, container, argv } = start;
    const existing = findApp(await loadRecords(deps.kv, signal), app);
    const on = resolveContainerNode(existing, start.node, await deps.members());
    deps.logger.info(
      { app, service, container, argv, caller: caller.name, on },
      "Forwarding an exec request to the app's node",
    );
    yield* deps.peer(on).ContainerExec(prepend(first, rest), { signal });
  };
}

async function* prepend(first: ExecInput, rest: AsyncIterable<ExecInput>): AsyncGenerator<ExecInput, void> {
  yield first;
  yield* rest;
}

/** Runs a command in a container on this node. */
export function containerExecHandler(deps: {
  node: string;
  engine: Pick<Engine, 'containers' | 'openExec'>;
  logger: Logger;
}): RpcHandlers['Peer']['ContainerExec'] {
  const { node, engine, logger } = deps;
  return async function* (inputs, { signal, caller }) {
    const { start, rest } = await readExecStart(inputs);
    const { id, name } = chooseContainer(await findAppContainers(deps, start, signal), start, node);
    const { app, argv, size } = start;
    logger.info({ app, container: name, argv, from: caller.name }, 'Running a command in a container');
    const inputFailure = new AbortController();
    const sessionSignal = AbortSignal.any([signal, inputFailure.signal]);
    const session = await engine.openExec(id, {
      ...start,
      size: size ?? undefined,
      name,
      signal: sessionSignal,
    });
    // This is not awaited, because it may still be waiting for input after the command has exited.
    forwardInput(rest, session).catch((thrown: unknown) => inputFailure.abort(asCoveyError(thrown)));
    try {
      for await (const { stream, data } of session.output) yield { [stream]: data };
      yield { exitCode: await session.exitCode() };
    } finally {
      session.close();
    }
  };
}

/** Forwards the caller's input and terminal sizes, no faster than the command reads its input. */
async function forwardInput(inputs: AsyncIterable<ExecInput__Output>, session: ExecSession): Promise<void> {
  for await (const { stdin, resize, start } of inputs) {
    if (start)
      throw new CoveyError(
        'invalid',
        'Only the first message of an exec request may contain the `start` field.',
      );
    if (resize) await session.resize(parseTerminalSize(resize));
    else if (stdin) await session.write(stdin);
  }
  session.endInput();
}

/**
 * Returns the first running container.
 * @throws CoveyError `invalid` if the app has several services and none was selected, or `refused`
 * if no container is running
 */
function chooseContainer(
  found: readonly Container[],
  { app, service, container }: ExecStart,
  node: string,
): Container {
  const services = [...new Set(found.map((one) => one.service))];
  if (services.length > 1 && service === '' && container === '') {
    throw new CoveyError('invalid', `${app} has several services: ${services.join(', ')}.`, {
      hint: 'Choose one with `--service NAME`.',
    });
  }
  const running = found.find(({ state }) => state === 'running');
  if (running) return running;
  const states = found.map(({ name, state }) => `${name} is ${state}`).join(', ');
  throw new CoveyError(
    'refused',
    `Cannot run the command, because no matching container is running on ${node}: ${states}.`,
    {
      hint: `Run \`covey logs ${app}\` to see the app's output, and \`covey app ${app}\` to see its problems.`,
    },
  );
}

// An argument may contain any character but NUL, which cannot be passed to a program.
const argumentSchema = z.string().regex(/^[^\0]*$/u, 'must not contain a NUL character');
const size = z.object({
  rows: z.number().int().min(1).max(10_000),
  columns: z.number().int().min(1).max(10_000),
});

const startSchema = z.object({
  app: z.string().min(1),
  service: z.string(),
  container: z.string(),
  argv: z.tuple([argumentSchema.min(1, 'must not be empty')], argumentSchema),
  tty: z.boolean(),
  environment: z.array(argumentSchema.regex(/^[A-Za-z_][A-Za-z0-9_]*=/, 'must have the form NAME=value')),
  user: z.string().regex(/^[A-Za-z0-9._:-]*$/, 'must be a valid user name or ID'),
  size: size.nullish(),
  node: z.string(),
});

export type ExecStart = z.output<typeof startSchema>;

/**
 * Reads and validates the first message, which specifies the command. Returns it together with the
 * remaining messages.
 * @throws CoveyError `invalid`
 */
export async function readExecStart(
  inputs: AsyncIterable<ExecInput__Output>,
): Promise<{ start: ExecStart; first: ExecInput; rest: AsyncIterable<ExecInput__Output> }> {
  const iterator = inputs[Symbol.asyncIterator]();
  const { value: first, done } = await iterator.next();
  if (done || !first.start) {
    throw new CoveyError('invalid', 'The first message of an exec request must contain the `start` field.');
  }
  const { success, data, error } = startSchema.safeParse(first.start);
  if (success) return { start: data, first, rest: { [Symbol.asyncIterator]: () => iterator } };
  const problems = error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`).join('; ');
  throw new CoveyError('invalid', `Invalid exec request: ${problems}.`);
}

/** @throws CoveyError `invalid` */
function parseTerminalSize(input: unknown): { rows: number; columns: number } {
  const { success, data } = size.safeParse(input);
  if (success) return data;
  throw new CoveyError('invalid', 'Invalid terminal size: rows and columns must be between 1 and 10000.');
}
