import { z } from 'zod';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import type { ExecSession } from '../../docker/exec.ts';
import type { ExecInput, ExecInput__Output } from '../../generated/covey/v1/ExecInput.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { containersOf, nodeMeant } from './app-containers.ts';

/** Runs a command in a container of an app, on the app's master or the node that is named. */
export function exec(deps: Pick<Deps, 'kv' | 'members' | 'peer' | 'logger'>): Handlers['Cluster']['Exec'] {
  return async function* (inputs, { signal, caller }) {
    const { start, first, rest } = await readStart(inputs);
    const { app, service, container, argv } = start;
    const existing = findApp(await loadRecords(deps.kv, signal), app);
    const on = nodeMeant(existing, start.node, await deps.members());
    deps.logger.info(
      { app, service, container, argv, caller: caller.name, on },
      "Forwarding an exec request to the app's node",
    );
    yield* deps.peer(on).ContainerExec(joined(first, rest), { signal });
  };
}

async function* joined(first: ExecInput, rest: AsyncIterable<ExecInput>): AsyncGenerator<ExecInput, void> {
  yield first;
  yield* rest;
}

export interface ExecDeps {
  node: string;
  engine: Pick<Engine, 'containers' | 'openExec'>;
  logger: Logger;
}

/** Runs a command in a container on this node. */
export function containerExec(deps: ExecDeps): Handlers['Peer']['ContainerExec'] {
  const { node, engine, logger } = deps;
  return async function* (inputs, { signal, caller }) {
    const { start, rest } = await readStart(inputs);
    const { id, name } = choose(await containersOf(deps, start, signal), start, node);
    const { app, argv, size } = start;
    logger.info({ app, container: name, argv, from: caller.name }, 'Running a command in a container');
    const ending = new AbortController();
    const within = AbortSignal.any([signal, ending.signal]);
    const session = await engine.openExec(id, { ...start, size: size ?? undefined, name, signal: within });
    // It may wait for input when the command has ended; nobody waits for it.
    feed(rest, session).catch((thrown: unknown) => ending.abort(asCoveyError(thrown)));
    try {
      for await (const { stream, data } of session.output) yield { [stream]: data };
      yield { exitCode: await session.exitCode() };
    } finally {
      session.close();
    }
  };
}

/** Hands on what the caller sends, as fast as the command takes it. */
async function feed(inputs: AsyncIterable<ExecInput__Output>, session: ExecSession): Promise<void> {
  for await (const { stdin, resize, start } of inputs) {
    if (start)
      throw new CoveyError(
        'invalid',
        'Only the first message of an exec request may contain the `start` field.',
      );
    if (resize) await session.resize(readSize(resize));
    else if (stdin) await session.write(stdin);
  }
  session.endInput();
}

/** @throws CoveyError `invalid` where there are several services, `refused` where none runs */
function choose(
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

// An argument may be anything but what no program can be given.
const argument = z.string().regex(/^[^\0]*$/u, 'must not contain a NUL character');
const size = z.object({
  rows: z.number().int().min(1).max(10_000),
  columns: z.number().int().min(1).max(10_000),
});

const startSchema = z.object({
  app: z.string().min(1),
  service: z.string(),
  container: z.string(),
  argv: z.tuple([argument.min(1, 'must not be empty')], argument),
  tty: z.boolean(),
  environment: z.array(argument.regex(/^[A-Za-z_][A-Za-z0-9_]*=/, 'must have the form NAME=value')),
  user: z.string().regex(/^[A-Za-z0-9._:-]*$/, 'must be a valid user name or ID'),
  size: size.nullish(),
  node: z.string(),
});

export type ExecStart = z.output<typeof startSchema>;

/**
 * The first message, which says what to run, and the ones after it.
 * @throws CoveyError `invalid`
 */
export async function readStart(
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
function readSize(given: unknown): { rows: number; columns: number } {
  const { success, data } = size.safeParse(given);
  if (success) return data;
  throw new CoveyError('invalid', 'Invalid terminal size: rows and columns must be between 1 and 10000.');
}
