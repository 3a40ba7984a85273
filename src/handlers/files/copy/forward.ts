import type { ClusterContext } from '../../../cluster/context.ts';
import { findApp, loadRecords } from '../../../cluster/records.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import { assertMasterAlive } from '../../../engine/operations/placement.ts';
import type { CopyCaller__Output as CopyCaller } from '../../../generated/covey/v1/CopyCaller.ts';
import type { NodeCopyInInput__Output as NodeCopyInInput } from '../../../generated/covey/v1/NodeCopyInInput.ts';
import type { Caller, RpcHandlers } from '../../../rpc/handler.ts';
import { parseDownloadRequest, parseUploadRequest, splitFirstMessage } from './requests.ts';

type ForwardDeps = Pick<ClusterContext, 'node' | 'kv' | 'members' | 'peer'>;

/**
 * Forwards an upload to the app's master, no faster than the master reads it.
 * @param receiveHere this node's `NodeCopyIn`. Calling it directly saves a TLS connection to itself.
 */
export function copyInHandler(
  deps: ForwardDeps,
  receiveHere: RpcHandlers['Peer']['NodeCopyIn'],
): RpcHandlers['Cluster']['CopyIn'] {
  return async function* (inputs, { signal, caller }) {
    const { first, rest } = await splitFirstMessage(inputs);
    const start = parseUploadRequest(first?.start);
    const master = await findLiveMaster(deps, start.app, signal);
    async function* forwarded(): AsyncGenerator<NodeCopyInInput, void> {
      yield { input: { input: 'start', start }, caller: copyCallerOf(caller) };
      for await (const input of rest) yield { input, caller: null };
    }
    yield* master === deps.node
      ? receiveHere(forwarded(), { signal, caller })
      : deps.peer(master).NodeCopyIn(forwarded(), { signal });
  };
}

/**
 * Forwards a download from the app's master, no faster than the caller reads it.
 * @param sendHere this node's `NodeCopyOut`
 */
export function copyOutHandler(
  deps: ForwardDeps,
  sendHere: RpcHandlers['Peer']['NodeCopyOut'],
): RpcHandlers['Cluster']['CopyOut'] {
  return async function* (message, { signal, caller }) {
    const request = parseDownloadRequest(message);
    const master = await findLiveMaster(deps, request.app, signal);
    const forwarded = { request, caller: copyCallerOf(caller) };
    if (master === deps.node) return yield* sendHere(forwarded, { signal, caller });
    // The master sends nothing while it measures or stages a large directory.
    yield* deps.peer(master).NodeCopyOut(forwarded, { signal, idle: 'never' });
  };
}

const copyCallerOf = ({ name, tenant }: Caller): CopyCaller => ({ name, tenant: tenant?.name ?? '' });

async function findLiveMaster(
  { kv, members }: ForwardDeps,
  app: string,
  signal: AbortSignal,
): Promise<string> {
  const existing = findApp(await loadRecords(kv, signal), app);
  assertMasterAlive(existing, liveMemberNames(await members()));
  return existing.record.master;
}
