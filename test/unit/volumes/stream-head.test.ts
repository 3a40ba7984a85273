import { expect, it } from 'vitest';
import { firstCommandEnd, readChangedAt } from '../../../src/volumes/transfer/stream-head.ts';

/** A stream that begins with these attributes: number and value. */
function stream(attributes: readonly [number, Buffer][]): Buffer {
  const parts = attributes.flatMap(([kind, value]) => {
    const head = Buffer.alloc(4);
    head.writeUInt16LE(kind, 0);
    head.writeUInt16LE(value.length, 2);
    return [head, value];
  });
  const body = Buffer.concat(parts);
  const head = Buffer.alloc(27);
  head.write('btrfs-stream\0');
  head.writeUInt32LE(body.length, 17);
  return Buffer.concat([head, body]);
}

const transaction = Buffer.alloc(8);
transaction.writeBigUInt64LE(48_211n);
const whole = stream([
  [15, Buffer.from('db@2026')],
  [1, Buffer.alloc(16)],
  [2, transaction],
]);

it('the head of a stream tells when the snapshot was changed, in whatever pieces it comes', () => {
  expect(readChangedAt(Buffer.concat([whole, Buffer.from('more')]))).toBe(48_211);
  expect(firstCommandEnd(Buffer.concat([whole, Buffer.from('more')]))).toBe(whole.length);
  for (let length = 0; length < whole.length; length++)
    expect(readChangedAt(whole.subarray(0, length))).toBeUndefined();
});

it('a stream that begins otherwise is an error', () => {
  expect(() => readChangedAt(stream([[15, Buffer.from('x')]]))).toThrow(
    'The output of `btrfs send` does not start with a snapshot.',
  );
});
