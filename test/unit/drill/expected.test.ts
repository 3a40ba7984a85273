import { describe, expect, test } from 'vitest';
import {
  type DrillResponse,
  deriveExpectedResponse,
  describeResponseMismatch,
} from '../../../src/drill/expected.ts';

const page = (status: number, text: string): DrillResponse => ({ status, body: Buffer.from(text) });
const URL = 'http://shop.lab/';

describe('the expected response', () => {
  const expected = (texts: readonly [string, ...string[]], text?: string) => {
    const [first, ...others] = texts;
    return deriveExpectedResponse(URL, [page(200, first), ...others.map((each) => page(200, each))], text);
  };

  test('requires the exact body if all probes returned the same one', () => {
    const expectation = expected(['a page', 'a page', 'a page']);
    expect(describeResponseMismatch(page(200, 'a page'), expectation)).toBeUndefined();
    expect(describeResponseMismatch(page(200, 'a Page'), expectation)).toBe('different content');
    expect(describeResponseMismatch(page(200, ''), expectation)).toBe('a body of 0 bytes instead of 6');
    expect(describeResponseMismatch(page(302, 'a page'), expectation)).toBe('302 instead of 200');
  });

  test('requires only that the body contains the text, if one is given', () => {
    const expectation = expected(['page at 10:00', 'page at 10:01'], 'page at');
    expect(describeResponseMismatch(page(200, 'page at 10:02'), expectation)).toBeUndefined();
    expect(describeResponseMismatch(page(200, 'down for maintenance'), expectation)).toBe(
      'the expected text is missing',
    );
  });

  test('accepts any body if the probes differ, but an empty one only if a probe was empty', () => {
    const expectation = expected(['10:00', '10:01']);
    expect(describeResponseMismatch(page(200, '10:02'), expectation)).toBeUndefined();
    expect(describeResponseMismatch(page(200, ''), expectation)).toBe('an empty body');
    expect(describeResponseMismatch(page(503, '10:02'), expectation)).toBe('503 instead of 200');
    expect(describeResponseMismatch(page(200, ''), expected(['', '10:01']))).toBeUndefined();
  });

  test('accepts a 401 if the probes returned 401', () => {
    expect(
      describeResponseMismatch(page(401, ''), deriveExpectedResponse(URL, [page(401, ''), page(401, '')])),
    ).toBeUndefined();
  });
});

test.each<[string, readonly [DrillResponse, ...DrillResponse[]], string | undefined]>([
  [
    `Cannot start the drill: ${URL} returns both status 200 and status 404.`,
    [page(200, ''), page(404, '')],
    undefined,
  ],
  [`Cannot start the drill: ${URL} already returns status 502.`, [page(502, ''), page(502, '')], undefined],
  [
    `Cannot start the drill: the response from ${URL} does not always contain "shop".`,
    [page(200, 'shop'), page(200, 'no')],
    'shop',
  ],
])('throws if the probes are unusable: %s', (message, probes, text) => {
  expect(() => deriveExpectedResponse(URL, probes, text)).toThrow(
    expect.objectContaining({ code: 'refused', message }),
  );
});
