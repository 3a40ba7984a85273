import type {
  handleUnaryCall,
  Metadata,
  ServerDuplexStream,
  ServerUnaryCall,
  ServerWritableStream,
} from '@grpc/grpc-js';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { drained } from './drained.ts';
import type { Visit } from './gate.ts';
import type { CallContext, Caller, DuplexHandler, Handler, StreamHandler, WatchCall } from './handler.ts';
import { statusName, toStatus } from './status.ts';

/** What surrounds every call: who may make it, what ends it, and who hears of its failure. */
export interface Surroundings {
  roles: readonly Caller['role'][];
  /** Aborts when the peer has waited long enough for running calls. */
  stopping: AbortSignal;
  /** Who was let in with these metadata. */
  visitOf: (metadata: Metadata) => Visit;
  failed: (path: string, caller: Caller | undefined, error: CoveyError) => void;
  watchCall: WatchCall;
}

export function adaptUnary<Req, Res>(
  handler: Handler<Req, Res>,
  surroundings: Surroundings,
): handleUnaryCall<Req, Res> {
  return (call, callback) => {
    guarded(call, surroundings, async (context) => {
      callback(null, await handler(call.request, context));
    }).catch((thrown: unknown) => callback(toStatus(thrown)));
  };
}

/** The same for one that answers with a stream, to a request or to a stream of them. */
export function adaptStream(
  handler: StreamHandler<unknown, unknown> & DuplexHandler<unknown, unknown>,
  surroundings: Surroundings,
): (call: ServerWritableStream<unknown, unknown> | ServerDuplexStream<unknown, unknown>) => void {
  return (call) => {
    guarded(call, surroundings, async (context) => {
      // A handler that has read enough may still answer.
      const given = 'request' in call ? call.request : call.iterator({ destroyOnReturn: false });
      await sendAll(call, handler(given as AsyncIterable<unknown>, context), context.signal);
    }).catch((thrown: unknown) => {
      call.emit('error', Object.assign(new Error('refused'), toStatus(thrown)));
    });
  };
}

async function sendAll<Res>(
  call: NodeJS.EventEmitter & { write(message: Res): boolean; end(): unknown },
  messages: AsyncIterable<Res>,
  signal: AbortSignal,
): Promise<void> {
  for await (const message of messages) {
    throwIfAborted(signal);
    if (!call.write(message)) await drained(call, signal);
  }
  throwIfAborted(signal);
  call.end();
}

type SurfaceCall = Pick<ServerUnaryCall<unknown, unknown>, 'getDeadline' | 'getPath' | 'metadata'>;

/** Runs one call: role first, then a signal that lives as long as it. Failures are rethrown. */
async function guarded(
  call: SurfaceCall & NodeJS.EventEmitter,
  surroundings: Surroundings,
  work: (context: CallContext) => Promise<void>,
): Promise<void> {
  const controller = new AbortController();
  const onCancelled = () => controller.abort(reasonOf(call));
  call.once('cancelled', onCancelled);
  const ended = surroundings.watchCall(call.getPath());
  let status = 'OK';
  let caller: Caller | undefined;
  try {
    const visit = surroundings.visitOf(call.metadata);
    caller = visit.caller;
    if (caller === undefined || !surroundings.roles.includes(caller.role)) {
      const who = caller === undefined ? 'A caller without a role' : `${caller.name} (${caller.role})`;
      throw new CoveyError('denied', `${who} may not call ${call.getPath()}.`, {
        hint: `The call requires the role ${surroundings.roles.join(' or ')}.`,
      });
    }
    const ends = [controller.signal, surroundings.stopping, visit.expelled];
    await work({ signal: AbortSignal.any(ends), caller });
  } catch (thrown) {
    const error = asCoveyError(thrown);
    status = statusName(error.code);
    surroundings.failed(call.getPath(), caller, error);
    throw error;
  } finally {
    // grpc-js says "cancelled" after every call: what the handler left running goes on.
    call.off('cancelled', onCancelled);
    ended(status);
  }
}

function reasonOf(call: SurfaceCall): CoveyError {
  return Number(call.getDeadline()) <= Date.now()
    ? new CoveyError('timeout', `The caller's deadline for ${call.getPath()} expired.`)
    : new CoveyError('cancelled', `The caller cancelled ${call.getPath()}.`);
}

function throwIfAborted(signal: AbortSignal): void {
  if (signal.aborted) throw asCoveyError(signal.reason);
}
