import { Metadata, status } from '@grpc/grpc-js';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { CoveyError, type ErrorCode } from '../../../src/lib/errors.ts';
import { fromServiceError, toGrpcStatus } from '../../../src/rpc/status.ts';

const table: [ErrorCode, status][] = [
  ['invalid', status.INVALID_ARGUMENT],
  ['not-found', status.NOT_FOUND],
  ['conflict', status.ALREADY_EXISTS],
  ['locked', status.ABORTED],
  ['refused', status.FAILED_PRECONDITION],
  ['denied', status.PERMISSION_DENIED],
  ['unavailable', status.UNAVAILABLE],
  ['timeout', status.DEADLINE_EXCEEDED],
  ['cancelled', status.CANCELLED],
  ['failed', status.INTERNAL],
  ['internal', status.INTERNAL],
];

/** Returns the status in the form in which grpc-js passes it to a client. */
function received(object: ReturnType<typeof toGrpcStatus>): Error {
  return Object.assign(new Error(`${object.code}: ${object.details}`), object);
}

describe('a CoveyError sent over gRPC', () => {
  test.each(table)('with the code %s has status %i and is restored by the client', (code, expected) => {
    const sent = toGrpcStatus(new CoveyError(code, 'what and where', { hint: 'do — ça 100%' }));
    expect(sent.code).toBe(expected);
    expect(sent.metadata.get('covey-code')).toEqual([code]);
    expect(fromServiceError(received(sent), 'node2')).toMatchObject({
      code,
      message: 'what and where',
      hint: 'do — ça 100%',
    });
  });

  test('retains the reason of the error that it wraps', () => {
    const cause = new CoveyError('refused', 'No secret.', { reason: 'missing-secret' });
    const sent = toGrpcStatus(new CoveyError('refused', 'A step failed.', { cause }));
    expect(fromServiceError(received(sent), 'node2').reason).toBe('missing-secret');
  });

  test('retains any text in its message and hint', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'binary' }), fc.string({ unit: 'binary' }), (message, hint) => {
        const sent = toGrpcStatus(new CoveyError('failed', message, { hint }));
        // grpc-js encodes the details like this, and throws if they cannot be encoded.
        expect(decodeURI(encodeURI(sent.details))).toBe(sent.details);
        const back = fromServiceError(received(sent), 'node2');
        expect(back.message).toBe(sent.details);
        if (message.isWellFormed() && hint.isWellFormed() && !/[@]|Bearer|Basic/i.test(message + hint)) {
          expect(back).toMatchObject({ message, hint });
        }
      }),
    );
  });

  test('is created from any other error as internal, with secrets redacted', () => {
    const sent = toGrpcStatus(new Error('git clone https://u:pw@host failed'));
    expect(sent).toMatchObject({
      code: status.INTERNAL,
      details: 'git clone https://[redacted]@host failed',
    });
  });

  test('fits into the trailers, however long its text is', () => {
    const { details, metadata } = toGrpcStatus(
      new CoveyError('failed', 'ж'.repeat(100_000), { hint: 'ж'.repeat(100_000) }),
    );
    expect(encodeURI(details).length + String(metadata.get('covey-hint')).length).toBeLessThan(60_000);
  });
});

describe('a transport error', () => {
  test.each([
    [status.UNAVAILABLE, 'unavailable'],
    [status.DEADLINE_EXCEEDED, 'timeout'],
    [status.CANCELLED, 'cancelled'],
    [status.UNAUTHENTICATED, 'denied'],
    [status.UNIMPLEMENTED, 'failed'],
    [status.UNKNOWN, 'internal'],
  ] as const)('with status %i becomes %s and names the peer', (code, expected) => {
    const error = received({ code, details: 'why', metadata: new Metadata() });
    expect(fromServiceError(error, 'node2')).toMatchObject({
      code: expected,
      message: 'The call to node2 failed: why.',
    });
  });

  test('is `unavailable` if the peer dies during the call', () => {
    const details = 'Received RST_STREAM with code 0 (Call ended without gRPC status)';
    const error = received({ code: status.INTERNAL, details, metadata: new Metadata() });
    expect(fromServiceError(error, 'node2').code).toBe('unavailable');
  });

  test('is reported without the text that grpc-js adds', () => {
    const details =
      'No connection established. Last error: Error: connect ECONNREFUSED 10.0.0.1:7700. Resolution note: ';
    const error = received({ code: status.UNAVAILABLE, details, metadata: new Metadata() });
    expect(fromServiceError(error, 'node2').message).toBe(
      'Cannot connect to node2: connect ECONNREFUSED 10.0.0.1:7700.',
    );
  });
});
