import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { nextBlockingIndex } from '../../../src/consul/blocking.ts';
import { translateConsulError } from '../../../src/consul/client.ts';
import { describeLockHolder } from '../../../src/consul/lock-holder.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

/** Returns the error that the client library throws for an HTTP error response. */
const responseError = (statusCode: number, body: unknown) =>
  Object.assign(new Error('consul: kv.get: internal server error'), {
    isResponse: true,
    response: { statusCode, body },
  });

describe('translateConsulError', () => {
  it.each([
    [
      'a refused connection',
      Object.assign(new Error('connect'), { code: 'ECONNREFUSED' }),
      'unavailable',
      'is unreachable (ECONNREFUSED)',
    ],
    [
      'a reset connection',
      Object.assign(new Error('hang up'), { code: 'ECONNRESET' }),
      'unavailable',
      'is unreachable',
    ],
    [
      'a timeout',
      Object.assign(new Error('late'), { isTimeout: true }),
      'unavailable',
      'did not respond within 10 s',
    ],
    ['a missing leader', responseError(500, 'No cluster leader'), 'unavailable', 'has no leader (no quorum)'],
    [
      'a missing server',
      responseError(500, 'No known Consul servers'),
      'unavailable',
      'has no leader (no quorum)',
    ],
    [
      'lost leadership',
      responseError(500, Buffer.from('leadership lost while committing log')),
      'unavailable',
      'no quorum',
    ],
    [
      'a missing permission',
      responseError(403, 'Permission denied'),
      'denied',
      'Consul at 127.0.0.1:8500 denied the request: Permission denied',
    ],
    ['an unknown token', responseError(500, 'ACL not found'), 'denied', 'ACL not found'],
    ['a bad request', responseError(400, 'Bad check'), 'invalid', 'rejected the request: Bad check'],
    ['rate limiting', responseError(429, 'slow down'), 'unavailable', 'status 429'],
    ['a missing object', responseError(404, 'Session id not found'), 'not-found', 'Session id not found'],
    ['a server error', responseError(500, 'rpc error'), 'unavailable', 'failed with status 500: rpc error'],
    ['any other error', new Error('what'), 'internal', 'what'],
  ])('converts %s to a CoveyError', (_, thrown, code, message) => {
    const error = translateConsulError(thrown, '127.0.0.1:8500', 10_000);
    expect(error).toBeInstanceOf(CoveyError);
    expect(error).toMatchObject({ code, cause: { message: thrown.message } });
    expect(error.message).toContain('Consul at 127.0.0.1:8500');
    expect(error.message).toContain(message);
  });

  it('hints that an unknown token may be due to a server that has just started', () => {
    const thrown = responseError(403, 'ACL not found');
    expect(translateConsulError(thrown, '127.0.0.1:8500', 10_000).hint).toMatch(
      /has just started.*check the ACL token/,
    );
  });

  it.each([
    ['ACL not found', 'unknown-consul-token'],
    ['Permission denied', undefined],
  ])('gives "%s" the reason %s', (text, reason) => {
    expect(translateConsulError(responseError(403, text), '127.0.0.1:8500', 10_000).reason).toBe(reason);
  });

  it('reports "ACL not found" as unavailable if the call had no token', () => {
    const thrown = responseError(403, 'ACL not found');
    expect(translateConsulError(thrown, '127.0.0.1:8500', 10_000, false)).toMatchObject({
      code: 'unavailable',
      message: 'Consul at 127.0.0.1:8500 has not initialized its ACLs yet.',
    });
  });
});

describe('a translated error', () => {
  it('contains neither the request nor its token', () => {
    const response = { statusCode: 500, body: 'rpc error', req: { _header: 'x-consul-token: secret' } };
    const error = translateConsulError(
      Object.assign(new Error('500'), { isResponse: true, response }),
      'a:1',
      1,
    );
    expect(inspect(error, { depth: 20 })).not.toContain('secret');
  });
});

describe('nextBlockingIndex', () => {
  it.each([
    ['the first index', undefined, '7', true, '7'],
    ['a higher index', '7', '8', true, '8'],
    ['the same index', '7', '7', true, '7'],
    ['a lower index', '8', '7', true, undefined],
    ['a lower index that sorts higher as text', '10', '9', true, undefined],
    ['a missing index', '7', '', true, undefined],
    ['index 0', '7', '0', true, undefined],
    ['a lower index of an unordered query', '18446744073709551615', '3', false, '3'],
    [
      'an index that exceeds the precision of a double',
      undefined,
      '18446744073709551615',
      false,
      '18446744073709551615',
    ],
  ])('handles %s', (_, previous, next, ordered, expected) => {
    expect(nextBlockingIndex(previous, next, ordered)).toBe(expected);
  });
});

describe('describeLockHolder', () => {
  const since = '2026-01-02T03:04:05Z';
  it.each([
    [
      { node: 'node2', operation: 'deploy', requestId: 'r', since },
      `being deployed by node2 since ${since}, request r`,
    ],
    [
      { node: 'node2', operation: 'purge', requestId: 'r', since },
      `locked for purge by node2 since ${since}, request r`,
    ],
    [
      { node: 'node2', operation: 'deploy', requestId: 'r', since, by: 'alice' },
      `being deployed by node2 for alice since ${since}, request r`,
    ],
    [undefined, 'locked by an unknown holder (see its key under lock/ in Consul)'],
  ])('describes the holder %j', (holder, text) => {
    expect(describeLockHolder(holder)).toBe(text);
  });
});
