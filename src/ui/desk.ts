import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Connection } from '../rpc/connection.ts';
import { clusterMethods, type Method } from '../rpc/proto.ts';
import type { ClusterCalls } from '../workflows/calls.ts';
import { planDrainOperation, runDrainOperation } from '../workflows/drain.ts';
import { drill, drillSteps } from '../workflows/drill.ts';
import { createOperations, type Operations } from './operations.ts';
import { createTerminals, type Terminals } from './terminals.ts';

/** Calls an RPC by name for the web UI. Yields its one response, or all messages of its stream. */
type CallByName = (method: string, request: object, signal: AbortSignal) => AsyncIterable<object>;

/** The server-side state of one user's web UI. */
export interface Desk {
  call: CallByName;
  operations: Operations;
  terminals: Terminals;
}

/** Provides connections to the cluster, authenticated as that user. */
export interface Peers {
  connection(): Promise<Connection>;
  /** Reports an unresponsive connection, so that the next call may use another peer. */
  discard(connection: Connection): void;
}

/** @param assertOpen throws if no new operation may start */
export function createDesk(peers: Peers, assertOpen: () => void = () => undefined): Desk {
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
      yield* drill(calls, request, signal);
    } finally {
      isDrilling = false;
    }
  }
  return {
    call: async function* (method, request, signal) {
      // Drains and drills are composed of other operations, so no peer can plan them.
      if (method === 'Plan' && 'drain' in request)
        yield { plan: (await planDrainOperation(calls, Object(request.drain), signal)).plan, warnings: [] };
      else if (method === 'Plan' && 'drill' in request)
        yield { plan: (await drillSteps(calls, Object(request.drill), signal)).plan, warnings: [] };
      else yield* callByName(peers, method, request, signal);
    },
    operations: createOperations((method, request, signal) => {
      assertOpen();
      if (method === 'Drain') return runDrainOperation(calls, request, signal);
      if (method === 'Drill') return runExclusiveDrill(request, signal);
      return stream(method, request, signal);
    }),
    terminals: createTerminals(async function* (inputs, signal) {
      const connection = await peers.connection();
      yield* connection.exchange(clusterMethods.Exec, inputs, { signal });
    }),
  };
}

type Methods = Record<string, Method<object, object> & { responseStream: boolean }>;
const methods = clusterMethods as unknown as Methods;

/** The web UI may use only these operations and calls, regardless of the user's role. */
const OPERATIONS = ['Deploy', 'Destroy', 'Snapshot', 'Restore', 'Rollback', 'Migrate', 'Backup'];
const CALLS = [
  ...['WhoAmI', 'Apps', 'Nodes', 'Loads', 'Traffic', 'Status', 'Watch', 'History'],
  ...['App', 'Snapshots', 'Releases', 'Backups', 'Files', 'Steps', 'Logs', 'Plan', 'Maintenance', 'Follow'],
  ...['Users', 'SetUser', 'RemoveUser', 'Tokens', 'MakeToken', 'RemoveToken'],
];

/**
 * The timeout of a unary call, in milliseconds. A plan fetches the repository, which may be large.
 */
const deadlineOf = (name: string) => (name === 'Plan' ? 15 * 60_000 : 60_000);

function operationMethod(name: string): Method<object, Progress> {
  const method = OPERATIONS.includes(name) ? methods[name] : undefined;
  if (method) return method as Method<object, Progress>;
  throw new CoveyError('invalid', `The web UI does not support the operation ${name}.`, {
    hint: `Use one of these operations: ${OPERATIONS.join(', ')}.`,
  });
}

async function* callByName(
  peers: Peers,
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
  peers: Peers,
  method: Method<object, Reply>,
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
