import { expect, it } from 'vitest';
import { firstCommandEnd } from '../../../src/volumes/transfer/copy-on-write.ts';

/** Builds a stream whose first command has these attributes, given as number and value. */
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
const complete = stream([
  [15, Buffer.from('db@2026')],
  [1, Buffer.alloc(16)],
  [2, transaction],
]);

it('finds the end of a complete first command, and returns undefined for a partial one', () => {
  expect(firstCommandEnd(Buffer.concat([complete, Buffer.from('more')]))).toBe(complete.length);
  for (let length = 0; length < complete.length; length++)
    expect(firstCommandEnd(complete.subarray(0, length))).toBeUndefined();
});
