import { once } from 'node:events';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { Engine } from '../../../docker/engine.ts';
import { recordAppCall } from '../../../engine/operations/call-history.ts';
import type { ForwardInput__Output } from '../../../generated/covey/v1/ForwardInput.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { unlessAborted } from '../../../lib/unless-aborted.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { resolveContainerNode } from '../app-containers.ts';
import { parseCallRequest, readStartMessage, repeatedStartError } from '../start-message.ts';
import type { ContainerConnection } from './connection.ts';
import { connectDirectly } from './direct-connection.ts';
import type { ConnectThroughSidecar } from './sidecar-connection.ts';
import {
  type ForwardTargetDeps,
  findForwardedContainer,
  forwardTargetSchema,
  loadForwardedApp,
} from './target.ts';

type ForwardDeps = Pick<ClusterContext, 'node' | 'kv' | 'members' | 'peer' | 'logger'>;

const CALL_NAME = 'port forward';

async function findMaster({ kv, members }: ForwardDeps, app: string, signal: AbortSignal): Promise<string> {
  return resolveContainerNode(await loadForwardedApp(kv, app, signal), '', await members());
}

/**
 * Checks the target and writes one history entry. It stays open, so that a revocation reaches the
 * caller.
 */
export function portForwardHandler(deps: ForwardDeps): RpcHandlers['Cluster']['PortForward'] {
  return async function* (request, { signal, caller }) {
    const target = parseCallRequest(request, forwardTargetSchema, CALL_NAME);
    const { app, service, port } = target;
    const begun = Date.now();
    const master = await findMaster(deps, app, signal);
    const found = await deps.peer(master).FindForwardedContainer(target, { signal });
    const summary = `service ${service}, port ${port}`;
    await recordAppCall(deps, { app, operation: 'port-forward', by: caller.name, begun, summary });
    yield found;
    if (!signal.aborted) await once(signal, 'abort');
  };
}

/** Relays one connection to the node that is the app's master at that moment. */
export function forwardConnectionHandler(deps: ForwardDeps): RpcHandlers['Cluster']['ForwardConnection'] {
  return async function* (inputs, { signal, caller }) {
    const { start, all } = await readStartMessage(inputs, forwardTargetSchema, CALL_NAME);
    const { app, service, port } = start;
    const master = await findMaster(deps, app, signal);
    deps.logger.info({ app, service, port, caller: caller.name, on: master }, 'Forwarding a connection');
    yield* deps.peer(master).ContainerConnect(all, { signal });
  };
}

export function findForwardedContainerHandler(
  deps: ForwardTargetDeps,
): RpcHandlers['Peer']['FindForwardedContainer'] {
  return async (request, { signal }) => {
    const target = parseCallRequest(request, forwardTargetSchema, CALL_NAME);
    return { node: deps.node, container: (await findForwardedContainer(deps, target, signal)).name };
  };
}

/** Relays one connection to a container on this node. */
export function containerConnectHandler(
  deps: ForwardTargetDeps & {
    engine: Pick<Engine, 'gateway' | 'container'>;
    connectThroughSidecar: ConnectThroughSidecar;
  },
): RpcHandlers['Peer']['ContainerConnect'] {
  return async function* (inputs, call) {
    const { start: target, rest } = await readStartMessage(inputs, forwardTargetSchema, CALL_NAME);
    const inputFailure = new AbortController();
    const signal = AbortSignal.any([call.signal, inputFailure.signal]);
    const container = await findForwardedContainer(deps, target, signal);
    await using connection =
      (await connectDirectly(deps.engine, container, target, signal)) ??
      (await deps.connectThroughSidecar(container, target, signal));
    // This is not awaited, because the caller may keep its side open after the connection has
    // closed.
    forwardData(rest, connection).catch((thrown: unknown) => inputFailure.abort(asCoveyError(thrown)));
    yield { connected: { node: deps.node, container: container.name } };
    for await (const data of connection.output) yield { data };
    yield { end: true };
    await unlessAborted(connection.closed, signal);
  };
}

/** Forwards the caller's data, no faster than the container reads it. */
async function forwardData(
  inputs: AsyncIterable<ForwardInput__Output>,
  connection: ContainerConnection,
): Promise<void> {
  for await (const { start, data } of inputs) {
    if (start) throw repeatedStartError(CALL_NAME);
    if (data) await connection.write(data);
  }
  connection.endInput();
}
