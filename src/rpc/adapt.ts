import type {
  handleUnaryCall,
  Metadata,
  MethodDefinition,
  ServerDuplexStream,
  ServerUnaryCall,
  ServerWritableStream,
} from '@grpc/grpc-js';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { waitForDrain } from './backpressure.ts';
import type { WaitingBulkStreams } from './bulk/server.ts';
import type { BulkDirection } from './bulk/wire.ts';
import type { AdmittedCall } from './gate.ts';
import type {
  CallContext,
  Caller,
  DuplexHandler,
  StreamHandler,
  UnaryHandler,
  WatchCall,
} from './handler.ts';
import { grpcStatusName, toGrpcStatus } from './status.ts';

/** The settings that apply to every call of a service: allowed roles, shutdown and reporting. */
export interface CallEnvironment {
  roles: readonly Caller['role'][];
  /** Aborts when the grace period for running calls expires during shutdown. */
  stopping: AbortSignal;
  /** Returns the authenticated call that has this metadata. */
  admittedCallOf: (metadata: Metadata) => AdmittedCall;
  onFailure: (path: string, caller: Caller | undefined, error: CoveyError) => void;
  watchCall: WatchCall;
}

export function adaptUnary<Req, Res>(
  handler: UnaryHandler<Req, Res>,
  environment: CallEnvironment,
): handleUnaryCall<Req, Res> {
  return (call, callback) => {
    runAuthorized(call, environment, async (context) => {
      callback(null, await handler(call.request, context));
    }).catch((thrown: unknown) => callback(toGrpcStatus(thrown)));
  };
}

/** Lets a call use a bulk stream, if the client offers one. */
interface BulkOptions {
  bulkStreams: Pick<WaitingBulkStreams, 'claim'>;
  direction: BulkDirection;
  method: Pick<MethodDefinition<unknown, unknown>, 'requestDeserialize' | 'responseSerialize'>;
}

/** Adapts a server-streaming or bidirectional handler to grpc-js. */
export function adaptStream(
  handler: StreamHandler<unknown, unknown> & DuplexHandler<unknown, unknown>,
  environment: CallEnvironment,
  bulk?: BulkOptions,
): (call: ServerWritableStream<unknown, unknown> | ServerDuplexStream<unknown, unknown>) => void {
  return (call) => {
    runAuthorized(call, environment, async (context) => {
      using stream = bulk?.bulkStreams.claim(call.metadata, context.signal);
      // A handler that stops reading requests may still send responses.
      const input = () =>
        ('request' in call
          ? call.request
          : call.iterator({ destroyOnReturn: false })) as AsyncIterable<unknown>;
      if (!bulk || !stream) return await sendAll(call, handler(input(), context), context.signal);
      const { signal } = stream;
      if (bulk.direction === 'responses') {
        await stream.write(handler(input(), { ...context, signal }), bulk.method.responseSerialize);
        call.end();
      } else {
        await sendAll(
          call,
          handler(stream.read(bulk.method.requestDeserialize), { ...context, signal }),
          signal,
        );
      }
    }).catch((thrown: unknown) => {
      call.emit('error', Object.assign(new Error('refused'), toGrpcStatus(thrown)));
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
    if (!call.write(message)) await waitForDrain(call, signal);
  }
  throwIfAborted(signal);
  call.end();
}

type SurfaceCall = Pick<ServerUnaryCall<unknown, unknown>, 'getDeadline' | 'getPath' | 'metadata'>;

/**
 * Checks the caller's role, then runs the call with a signal that aborts if the call is cancelled,
 * the caller is revoked, or the peer stops. Failures are reported and rethrown.
 */
async function runAuthorized(
  call: SurfaceCall & NodeJS.EventEmitter,
  environment: CallEnvironment,
  work: (context: CallContext) => Promise<void>,
): Promise<void> {
  const controller = new AbortController();
  const onCancelled = () => controller.abort(cancellationReason(call));
  call.once('cancelled', onCancelled);
  const reportStatus = environment.watchCall(call.getPath());
  let status = 'OK';
  let caller: Caller | undefined;
  try {
    const admitted = environment.admittedCallOf(call.metadata);
    caller = admitted.caller;
    if (caller === undefined || !environment.roles.includes(caller.role)) {
      const callerText = caller === undefined ? 'A caller without a role' : `${caller.name} (${caller.role})`;
      throw new CoveyError('denied', `${callerText} may not call ${call.getPath()}.`, {
        hint: `The call requires the role ${environment.roles.join(' or ')}.`,
      });
    }
    const signals = [controller.signal, environment.stopping, admitted.revoked];
    await work({ signal: AbortSignal.any(signals), caller });
  } catch (thrown) {
    const error = asCoveyError(thrown);
    status = grpcStatusName(error.code);
    environment.onFailure(call.getPath(), caller, error);
    throw error;
  } finally {
    // grpc-js emits "cancelled" after every call. That must not abort work that the handler left
    // running.
    call.off('cancelled', onCancelled);
    reportStatus(status);
  }
}

function cancellationReason(call: SurfaceCall): CoveyError {
  return Number(call.getDeadline()) <= Date.now()
    ? new CoveyError('timeout', `The caller's deadline for ${call.getPath()} expired.`)
    : new CoveyError('cancelled', `The caller cancelled ${call.getPath()}.`);
}

function throwIfAborted(signal: AbortSignal): void {
  if (signal.aborted) throw asCoveyError(signal.reason);
}
