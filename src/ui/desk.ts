import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Connection } from '../rpc/connection.ts';
import { clusterMethods, type Method } from '../rpc/proto.ts';
import type { ClusterCalls } from '../workflows/calls.ts';
import { planDrainOperation, runDrainOperation } from '../workflows/drain.ts';
import { drill, drillSteps } from '../workflows/drill.ts';
import { createOperations, type Operations } from './operations.ts';
import { createTerminals, type Terminals } from './terminals.ts';

/** What the pages ask of the cluster: the answers of one call, one or many. */
type Ask = (method: string, request: object, signal: AbortSignal) => AsyncIterable<object>;

/** What is done for the pages of one user. */
export interface Desk {
  ask: Ask;
  operations: Operations;
  terminals: Terminals;
}

/** Where the cluster is asked, as that user. */
export interface Peers {
  connection(): Promise<Connection>;
  /** It does not answer: the next call may look for another peer. */
  leave(connection: Connection): void;
}

/** @param assertOpen throws where nothing more may begin */
export function createDesk(peers: Peers, assertOpen: () => void = () => undefined): Desk {
  const stream = (method: string, request: object, signal: AbortSignal) =>
    streamOf<Progress>(peers, operationBy(method), request, signal);
  const calls: ClusterCalls = {
    ask: async <Reply>(method: string, request: object, signal: AbortSignal) => {
      const [reply] = await Array.fromAsync(asked(peers, method, request, signal));
      return reply as Reply;
    },
    deploy: (request, signal) => stream('Deploy', request, signal),
  };
  let isDrilling = false;
  /** One at a time: the requests of all come from this machine. */
  async function* drillAlone(request: object, signal: AbortSignal) {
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
    ask: async function* (method, request, signal) {
      // These are made of other operations: no peer plans them.
      if (method === 'Plan' && 'drain' in request)
        yield { plan: (await planDrainOperation(calls, Object(request.drain), signal)).plan, warnings: [] };
      else if (method === 'Plan' && 'drill' in request)
        yield { plan: (await drillSteps(calls, Object(request.drill), signal)).plan, warnings: [] };
      else yield* asked(peers, method, request, signal);
    },
    operations: createOperations((method, request, signal) => {
      assertOpen();
      if (method === 'Drain') return runDrainOperation(calls, request, signal);
      if (method === 'Drill') return drillAlone(request, signal);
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

/** What the pages do, and what they ask: no more, whoever may speak for them. */
const OPERATIONS = ['Deploy', 'Destroy', 'Snapshot', 'Restore', 'Rollback', 'Migrate', 'Backup'];
const CALLS = [
  ...['WhoAmI', 'Apps', 'Nodes', 'Loads', 'Traffic', 'Status', 'Watch', 'History'],
  ...['App', 'Snapshots', 'Releases', 'Backups', 'Files', 'Steps', 'Logs', 'Plan', 'Maintenance', 'Follow'],
  ...['Users', 'SetUser', 'RemoveUser', 'Tokens', 'MakeToken', 'RemoveToken'],
];

/** For one answer, in milliseconds. A plan fetches the repository, which may be a large one. */
const deadlineOf = (name: string) => (name === 'Plan' ? 15 * 60_000 : 60_000);

function operationBy(name: string): Method<object, Progress> {
  const method = OPERATIONS.includes(name) ? methods[name] : undefined;
  if (method) return method as Method<object, Progress>;
  throw new CoveyError('invalid', `The web UI does not support the operation ${name}.`, {
    hint: `Use one of these operations: ${OPERATIONS.join(', ')}.`,
  });
}

async function* asked(
  peers: Peers,
  name: string,
  request: object,
  signal: AbortSignal,
): AsyncGenerator<object> {
  const method = CALLS.includes(name) ? methods[name] : undefined;
  if (method === undefined) throw new CoveyError('invalid', `The web UI does not support the call ${name}.`);
  if (method.responseStream) return yield* streamOf(peers, method, request, signal);
  const connection = await peers.connection();
  try {
    yield await connection.call(method, request, { signal, deadline: deadlineOf(name) });
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'unavailable') peers.leave(connection);
    throw thrown;
  }
}

async function* streamOf<Reply extends object>(
  peers: Peers,
  method: Method<object, Reply>,
  request: object,
  signal: AbortSignal,
): AsyncGenerator<Reply> {
  const connection = await peers.connection();
  try {
    yield* connection.stream(method, request, { signal, idle: 'never' });
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'unavailable') peers.leave(connection);
    throw thrown;
  }
}
