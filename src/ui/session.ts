import type { PlanReply__Output as PlanReply } from '../generated/covey/v1/PlanReply.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import type { ProtectRequest } from '../generated/covey/v1/ProtectRequest.ts';
import type { UpRequest } from '../generated/covey/v1/UpRequest.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { readProgressWarning, warningFields } from '../lib/warnings.ts';
import type { PeerConnection } from '../rpc/connection.ts';
import { assertPeerSupported, assertProtectSupported } from '../rpc/peer-support.ts';
import { clusterMethods, type RpcMethod } from '../rpc/proto.ts';
import type { ClusterCalls } from '../workflows/calls.ts';
import { planDrainOperation, runDrainOperation } from '../workflows/drain.ts';
import { planDrillOperation, runDrillOperation } from '../workflows/drill.ts';
import { createUiOperations, type UiOperations } from './operations.ts';
import { runPreviewOperation } from './preview.ts';
import { createTerminals, type Terminals } from './terminals.ts';
import { loadComposeSource, withUploadedSource } from './uploaded-source.ts';

/** The server-side state of one user's web UI. */
export interface UiSession {
  /** Calls an RPC by name. Yields its one response, or all messages of its stream. */
  call: (method: string, request: object, signal: AbortSignal) => AsyncIterable<object>;
  operations: UiOperations;
  terminals: Terminals;
  /** Returns a connection for a call that streams its input, such as an upload. */
  connection: UiConnections['connection'];
}

/** Provides connections to the cluster, authenticated as that user. */
export interface UiConnections {
  connection(): Promise<PeerConnection>;
  /** Reports an unresponsive connection, so that the next call may use another peer. */
  discard(connection: PeerConnection): void;
}

/** @param assertOpen throws if no new operation may start */
export function createUiSession(peers: UiConnections, assertOpen: () => void = () => undefined): UiSession {
  const stream = (method: string, request: object, signal: AbortSignal) =>
    streamReplies<Progress>(peers, operationMethod(method), request, signal);
  const calls: ClusterCalls = {
    call: async <Reply>(method: string, request: object, signal: AbortSignal) => {
      const [reply] = await Array.fromAsync(callByName(peers, method, request, signal));
      return reply as Reply;
    },
    deploy: (request, signal) => stream('Deploy', request, signal),
  };
  let isDrilling = false;
  /** Allows only one drill at a time, because the load of all drills comes from this machine. */
  async function* runExclusiveDrill(request: object, signal: AbortSignal) {
    if (isDrilling) {
      throw new CoveyError('refused', 'Another drill is already running from this machine.', {
        hint: 'Wait until it has finished, then try again.',
      });
    }
    isDrilling = true;
    try {
      yield* runDrillOperation(calls, request, signal);
    } finally {
      isDrilling = false;
    }
  }
  async function* runUp(request: object, signal: AbortSignal) {
    yield* stream('Up', await withUploadedSource(peers, request, signal), signal);
  }
  async function* runProtect(request: ProtectRequest, signal: AbortSignal) {
    await assertProtectSupported({ connection: await peers.connection(), signal }, request);
    yield* stream('Protect', request, signal);
  }
  /** The browser plans each `Up` before it runs, so this also keeps it away from a peer that is too old. */
  async function planUp(request: UpRequest, signal: AbortSignal) {
    await assertPeerSupported({ connection: await peers.connection(), signal }, request);
    return calls.call<PlanReply>('Plan', { up: await withUploadedSource(peers, request, signal) }, signal);
  }
  async function dryRun(method: string, request: unknown, signal: AbortSignal) {
    const messages = await Array.fromAsync(stream(method, { ...Object(request), planOnly: true }, signal));
    const warnings = messages.flatMap((progress) => readProgressWarning(progress) ?? []);
    return { plan: messages.findLast(({ plan }) => plan)?.plan, ...warningFields(warnings) };
  }
  return {
    call: async function* (method, request, signal) {
      const dryRunMethod = method === 'Plan' && DRY_RUN_METHODS.find((name) => name.toLowerCase() in request);
      // Drains and drills are composed of other operations, so no peer can plan them.
      if (method === 'Plan' && 'drain' in request)
        yield { plan: (await planDrainOperation(calls, Object(request.drain), signal)).plan, warnings: [] };
      else if (method === 'Plan' && 'drill' in request)
        yield { plan: (await planDrillOperation(calls, Object(request.drill), signal)).plan, warnings: [] };
      else if (method === 'Plan' && 'up' in request) yield await planUp(Object(request.up), signal);
      else if (dryRunMethod)
        yield await dryRun(dryRunMethod, Object(request)[dryRunMethod.toLowerCase()], signal);
      else if (method === 'InspectSource') yield (await loadComposeSource()).inspectAppSource(request);
      else if (method === 'ComposeCommit')
        yield { commit: (await loadComposeSource()).commitOfComposeFile(request).commit };
      else yield* callByName(peers, method, request, signal);
    },
    operations: createUiOperations((method, request, signal) => {
      assertOpen();
      if (method === 'Drain') return runDrainOperation(calls, request, signal);
      if (method === 'Drill') return runExclusiveDrill(request, signal);
      if (method === 'Up') return runUp(request, signal);
      if (method === 'Protect') return runProtect(request, signal);
      if (method === 'Preview') return runPreviewOperation({ ...calls, stream }, request, signal);
      return stream(method, request, signal);
    }),
    connection: () => peers.connection(),
    terminals: createTerminals(async function* (inputs, signal) {
      const connection = await peers.connection();
      yield* connection.exchange(clusterMethods.Exec, inputs, { signal });
    }),
  };
}

type Methods = Record<string, RpcMethod<object, object> & { responseStream: boolean }>;
const methods = clusterMethods as unknown as Methods;

/** The web UI may use only these operations and calls, regardless of the user's role. */
const OPERATIONS = [
  ...['Deploy', 'Destroy', 'Snapshot', 'Restore', 'Rollback', 'Migrate', 'Backup'],
  ...['Stop', 'Start', 'Restart', 'Up', 'Protect', 'SetFailover', 'ChangeSource', 'Rename'],
  ...['RestoreInto', 'OpenMoment', 'ProveBackup', 'TestFailover', 'Block'],
];
const CALLS = [
  ...['WhoAmI', 'Apps', 'Nodes', 'Loads', 'Traffic', 'Status', 'Watch', 'History'],
  ...['App', 'Snapshots', 'Releases', 'Backups', 'Files', 'Steps', 'Logs', 'Plan', 'Maintenance', 'Follow'],
  ...['Users', 'SetUser', 'RemoveUser', 'Tokens', 'MakeToken', 'RemoveToken', 'OpenSite'],
  ...['Cordon', 'WithdrawTraffic', 'Doctor', 'RemoveNode', 'Usage', 'PreviousLogs', 'Outdated', 'Failover'],
  ...['Settings', 'Secrets', 'SetSecret', 'RemoveSecret', 'SiteCertificates', 'RetryCertificates'],
  ...['SearchLogs', 'Requests', 'Describe', 'CheckDomain', 'Catalog', 'Template', 'TemplateLogos'],
  ...['BackupStore', 'SetBackupStore', 'BackupCluster', 'Volumes', 'ReleaseChanges', 'DeleteSnapshots'],
  ...['Config', 'SetConfig', 'BaseDomain', 'Dns', 'FloatingIp', 'TestNotification', 'ScheduleFailoverTest'],
];

/** The operations that the peer's `Plan` call does not support, and that are planned with `planOnly`. */
const DRY_RUN_METHODS = ['Rename', 'ChangeSource', 'RestoreInto', 'Protect'];

/** A plan fetches the repository, which may be large. The backup store is remote, and may be slow. */
const SLOW_CALL_MINUTES: Record<string, number> = {
  Plan: 15,
  Requests: 3,
  Catalog: 5,
  Template: 5,
  SetBackupStore: 5,
  DeleteSnapshots: 10,
  Backups: 3,
  BackupCluster: 3,
};

/** The timeout of a unary call, in milliseconds. */
const deadlineOf = (name: string) => (SLOW_CALL_MINUTES[name] ?? 1) * 60_000;

function operationMethod(name: string): RpcMethod<object, Progress> {
  const method = OPERATIONS.includes(name) ? methods[name] : undefined;
  if (method) return method as RpcMethod<object, Progress>;
  throw new CoveyError('invalid', `The web UI does not support the operation ${name}.`, {
    hint: `Use one of these operations: ${OPERATIONS.join(', ')}.`,
  });
}

async function* callByName(
  peers: UiConnections,
  name: string,
  request: object,
  signal: AbortSignal,
): AsyncGenerator<object> {
  const method = CALLS.includes(name) ? methods[name] : undefined;
  if (method === undefined) throw new CoveyError('invalid', `The web UI does not support the call ${name}.`);
  if (method.responseStream) return yield* streamReplies(peers, method, request, signal);
  const connection = await peers.connection();
  try {
    yield await connection.call(method, request, { signal, deadline: deadlineOf(name) });
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'unavailable') peers.discard(connection);
    throw thrown;
  }
}

async function* streamReplies<Reply extends object>(
  peers: UiConnections,
  method: RpcMethod<object, Reply>,
  request: object,
  signal: AbortSignal,
): AsyncGenerator<Reply> {
  const connection = await peers.connection();
  try {
    yield* connection.stream(method, request, { signal, idle: 'never' });
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'unavailable') peers.discard(connection);
    throw thrown;
  }
}
