import { z } from 'zod';
import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { recordAppCall } from '../../engine/operations/call-history.ts';
import type { ExecInput__Output } from '../../generated/covey/v1/ExecInput.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { findAppContainers, resolveContainerNode } from './app-containers.ts';
import { commandArgumentSchema, commandSettingFields, forwardCommandInput } from './command-input.ts';
import { readStartMessage } from './start-message.ts';

/** Runs a command in a container of an app, on the requested node or else on the app's master. */
export function execHandler(
  deps: Pick<ClusterContext, 'kv' | 'members' | 'peer' | 'logger' | 'node'>,
): RpcHandlers['Cluster']['Exec'] {
  return async function* (inputs, { signal, caller }) {
    const { start, all } = await readExecStart(inputs);
    const { app, service, container, argv } = start;
    const existing = findApp(await loadRecords(deps.kv, signal), app);
    const on = resolveContainerNode(existing, start.node, await deps.members());
    deps.logger.info(
      { app, service, container, argv, caller: caller.name, on },
      "Forwarding an exec request to the app's node",
    );
    // The start is recorded, because a terminal may stay open until its node is lost. The arguments may contain a password.
    const recorded = recordAppCall(deps, {
      app,
      operation: start.tty ? 'terminal' : 'exec',
      by: caller.name,
      begun: Date.now(),
      summary: `${/^[\w./-]*/.exec(argv[0])} in ${service || container || 'the only service'} on ${on}`,
    });
    try {
      yield* deps.peer(on).ContainerExec(all, { signal });
    } finally {
      await recorded;
    }
  };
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
    forwardCommandInput(rest, session, 'exec').catch((thrown: unknown) =>
      inputFailure.abort(asCoveyError(thrown)),
    );
    try {
      for await (const { stream, data } of session.output) yield { [stream]: data };
      yield { exitCode: await session.exitCode() };
    } finally {
      session.close();
    }
  };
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
      hint: `Name one after the app: run \`covey exec ${app} SERVICE -- COMMAND\`.`,
    });
  }
  const running = found.find(({ state }) => state === 'running');
  if (running) return running;
  const states = found.map(({ name, state }) => `${name} is ${state}`).join(', ');
  throw new CoveyError(
    'refused',
    `Cannot run the command, because no matching container is running on ${node}: ${states}.`,
    {
      hint: `Run \`covey logs ${app}\` to see the app's output, and \`covey app show ${app}\` to see its problems.`,
    },
  );
}

const startSchema = z.object({
  app: z.string().min(1),
  service: z.string(),
  container: z.string(),
  argv: z.tuple([commandArgumentSchema.min(1, 'must not be empty')], commandArgumentSchema),
  ...commandSettingFields,
  node: z.string(),
});

type ExecStart = z.output<typeof startSchema>;

/**
 * Reads and validates the first message, which specifies the command.
 * @throws CoveyError `invalid`
 */
export const readExecStart = (inputs: AsyncIterable<ExecInput__Output>) =>
  readStartMessage(inputs, startSchema, 'exec');
