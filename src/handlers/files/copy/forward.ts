import type { ClusterContext } from '../../../cluster/context.ts';
import { findApp, loadRecords } from '../../../cluster/records.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import { assertMasterAlive } from '../../../engine/operations/placement.ts';
import type { CopyCaller } from '../../../generated/covey/v1/CopyCaller.ts';
import type { NodeCopyInInput } from '../../../generated/covey/v1/NodeCopyInInput.ts';
import type { Caller, RpcHandlers } from '../../../rpc/handler.ts';
import { parseDownloadRequest, parseUploadRequest, splitFirstMessage } from './requests.ts';

type ForwardDeps = Pick<ClusterContext, 'kv' | 'members' | 'peer'>;

/** Forwards an upload to the app's master, no faster than the master reads it. */
export function copyInHandler(deps: ForwardDeps): RpcHandlers['Cluster']['CopyIn'] {
  return async function* (inputs, { signal, caller }) {
    const { first, rest } = await splitFirstMessage(inputs);
    const start = parseUploadRequest(first?.start);
    const master = await findLiveMaster(deps, start.app, signal);
    async function* forwarded(): AsyncGenerator<NodeCopyInInput, void> {
      yield { input: { start }, caller: copyCallerOf(caller) };
      for await (const input of rest) yield { input };
    }
    yield* deps.peer(master).NodeCopyIn(forwarded(), { signal });
  };
}

/** Forwards a download from the app's master, no faster than the caller reads it. */
export function copyOutHandler(deps: ForwardDeps): RpcHandlers['Cluster']['CopyOut'] {
  return async function* (message, { signal, caller }) {
    const request = parseDownloadRequest(message);
    const master = await findLiveMaster(deps, request.app, signal);
    // The master sends nothing while it measures or stages a large directory.
    yield* deps
      .peer(master)
      .NodeCopyOut({ request, caller: copyCallerOf(caller) }, { signal, idle: 'never' });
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
