import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  createFrameParser,
  frameHeader,
  frameType,
  MAX_MESSAGE_FRAME_BYTES,
  messageFrame,
  pingFrame,
} from '../../../src/volumes/transfer/frames.ts';

type Item = { message: object } | { data: Buffer } | { packed: Buffer } | 'ping';

const item: fc.Arbitrary<Item> = fc.oneof(
  fc.record({
    message: fc.dictionary(fc.string(), fc.oneof(fc.string(), fc.integer()), { noNullPrototype: true }),
  }),
  fc.uint8Array({ maxLength: 40 }).map((bytes) => ({ data: Buffer.from(bytes) })),
  fc.uint8Array({ maxLength: 40 }).map((bytes) => ({ packed: Buffer.from(bytes) })),
  fc.constant('ping' as const),
);

function encode(items: Item[]): Buffer {
  return Buffer.concat(
    items.flatMap((one) => {
      if (one === 'ping') return [pingFrame()];
      if ('message' in one) return [messageFrame(one.message)];
      if ('packed' in one) return [frameHeader(frameType.packed, one.packed.length), one.packed];
      return [frameHeader(frameType.data, one.data.length), one.data];
    }),
  );
}

/** Returns the parsed messages, interleaved with the data between them. */
function decode(chunks: Iterable<Buffer>): unknown[] {
  const found: unknown[] = [];
  let data = '';
  const parse = createFrameParser({
    onMessage: (json) => {
      found.push(data, json);
      data = '';
    },
    onData: (chunk) => {
      data += chunk.toString('hex');
    },
    onCompressed: (content) => {
      data += `(${content.toString('hex')})`;
    },
  });
  for (const input of chunks) parse(input);
  return [...found, data];
}

describe('transfer frames', () => {
  it('are parsed the same however the bytes are split', async () => {
    await fc.assert(
      fc.property(
        fc.array(item),
        fc.array(fc.integer({ min: 1, max: 50 }), { minLength: 1 }),
        (items, sizes) => {
          const bytes = encode(items);
          const chunks: Buffer[] = [];
          for (let at = 0, turn = 0; at < bytes.length; turn++) {
            const size = sizes[turn % sizes.length] ?? 1;
            chunks.push(bytes.subarray(at, at + size));
            at += size;
          }
          expect(decode(chunks)).toEqual(decode([bytes]));
          expect(decode([bytes]).filter((one) => typeof one === 'object')).toEqual(
            items.flatMap((one) => (one !== 'ping' && 'message' in one ? [one.message] : [])),
          );
        },
      ),
    );
  });

  it('carry data without copying it', () => {
    const data = randomBytes(1_000);
    const bytes = encode([{ data }]);
    let chunk: Buffer | undefined;
    createFrameParser({
      onMessage: () => undefined,
      onData: (found) => (chunk = found),
      onCompressed: () => undefined,
    })(bytes);
    expect(chunk?.buffer).toBe(bytes.buffer);
    expect(chunk?.equals(data)).toBe(true);
  });

  it.each([
    [
      'an unknown type',
      Buffer.from([9, 0, 0, 0, 0]),
      'Received an invalid transfer frame of type 9 with 0 bytes.',
    ],
    ['HTTP', Buffer.from('GET / HTTP/1.1\r\n'), 'type 71'],
    ['a ping with a payload', frameHeader(frameType.ping, 1), 'with 1 bytes'],
    [
      'a message that is too long',
      frameHeader(frameType.message, MAX_MESSAGE_FRAME_BYTES + 1),
      'invalid transfer frame of type 1',
    ],
    ['an oversized data frame', frameHeader(frameType.data, 0xffffffff), 'with 4294967295 bytes'],
    [
      'a message that is not JSON',
      Buffer.concat([frameHeader(frameType.message, 1), Buffer.from('{')]),
      'Received a transfer message that is not valid JSON.',
    ],
  ])('are rejected for %s', (_, bytes, expected) => {
    expect(() => decode([bytes])).toThrow(
      expect.objectContaining({ code: 'invalid', message: expect.stringContaining(expected) }),
    );
  });

  it('are not created for a message that exceeds the limit', () => {
    expect(() => messageFrame({ text: 'x'.repeat(MAX_MESSAGE_FRAME_BYTES) })).toThrow(
      /^A transfer message of \d+ bytes exceeds the limit of \d+ bytes\.$/,
    );
  });
});
