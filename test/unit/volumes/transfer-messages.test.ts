import { describe, expect, it } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import {
  fromTransferErrorMessage,
  parseTransferMessage,
  toTransferErrorMessage,
} from '../../../src/volumes/transfer/messages.ts';

const identity = '80fb6e91-d843-f745-b281-293f2b788606';
const hello = {
  kind: 'hello',
  version: 1,
  app: 'shop',
  fence: 7,
  operation: 'op',
  volume: 'db',
  snapshot: 'db@2026-01-02T00:00:00.000000',
  identity,
  parents: [{ name: 'db@2026-01-01T00:00:00.000000', identity }],
};

describe('transfer messages', () => {
  it.each([
    hello,
    { ...hello, fence: null },
    { ...hello, stream: 3 },
    { kind: 'answer', have: false, parent: null },
    { kind: 'answer', have: false, parent: null, stream: 2 },
    { kind: 'end', bytes: 2 ** 45 },
    { kind: 'verdict', landed: hello.snapshot, identity },
    { kind: 'settled' },
  ])('are parsed if valid: $kind', (message) => {
    expect(parseTransferMessage(JSON.parse(JSON.stringify(message)))).toEqual(message);
  });

  it.each([
    ['nothing', null],
    ['an unknown kind', { kind: 'other' }],
    ['an unknown version', { ...hello, version: 2 }],
    ['an invalid UUID', { ...hello, identity: 'x' }],
    ['a negative fence', { ...hello, fence: -1 }],
    ['an unknown stream version', { kind: 'answer', have: false, parent: null, stream: 3 }],
    ['a fractional byte count', { kind: 'end', bytes: 1.5 }],
    ['an unknown code', { kind: 'error', code: 'odd', message: '' }],
  ])('are rejected if invalid: %s', (_, json) => {
    expect(() => parseTransferMessage(json)).toThrow('Received a malformed transfer message: ');
  });

  it('carry errors with their code, hint and node, redacted and truncated', () => {
    const error = new CoveyError('refused', 'https://me:secret@host is full', { hint: 'Make room' });
    const arrived = fromTransferErrorMessage(toTransferErrorMessage(error), 'node2');
    expect(arrived).toMatchObject({
      code: 'refused',
      message: 'node2: https://[redacted]@host is full',
      hint: 'Make room',
    });
    expect(
      parseTransferMessage(toTransferErrorMessage(new CoveyError('failed', 'x'.repeat(10_000)))),
    ).toMatchObject({
      message: 'x'.repeat(4_000),
    });
  });
});
