import { type Directive, directive, type Word, word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { buildMatcher, matcherLine, sortByLongestPath, v1PathPattern } from './matching.ts';
import type { V1Converter } from './site.ts';

interface Limit {
  readonly path: Word;
  readonly bytes: string;
}

/**
 * Converts `limits SIZE` and blocks of `body [PATH] SIZE`, which limit the request body. The
 * longest matching path applies. `header` is ignored, because it applies to the client's
 * connection, which all sites now share.
 */
export const convertLimits: V1Converter = (all, site) => {
  const limits = sortByLongestPath(all.flatMap(readLimits), ({ path }) => path.text);
  return limits.flatMap(({ path, bytes }, index) => {
    const longer = limits.slice(0, index).map((other) => v1PathPattern(other.path));
    const tests = [
      matcherLine('path', v1PathPattern(path)),
      ...(longer.length === 0 ? [] : [matcherLine('not', 'path', ...longer)]),
    ];
    const { matcher, definition } = buildMatcher(tests, site, 'limit', path.position);
    const body = [directive(['max_size', bytes])];
    return [...definition, directive(['request_body', ...matcher], body, path.position)];
  });
};

function readLimits({ name: { position }, args, block }: Directive): Limit[] {
  const [size, more] = args;
  if (size !== undefined && more === undefined && block === undefined) {
    return [{ path: word('/', position), bytes: bytes(size) }];
  }
  if (size !== undefined || block === undefined) {
    throw caddyfileError(
      position,
      '"limits" needs one size, or a block',
      'For example, write `limits 100mb`.',
    );
  }
  return block.flatMap((line) => {
    const [first, second, third] = line.args;
    const isBody = line.name.text === 'body' && third === undefined;
    if (first === undefined || !(isBody || (line.name.text === 'header' && second === undefined))) {
      throw caddyfileError(
        line.name.position,
        'each line in a "limits" block must be `header SIZE` or `body [PATH] SIZE`',
      );
    }
    const limit = bytes(second ?? first);
    return isBody ? [{ path: second === undefined ? word('/', position) : first, bytes: limit }] : [];
  });
}

const units: Record<string, number> = { '': 1, b: 1, kb: 1024, mb: 1024 ** 2, gb: 1024 ** 3 };

/** Converts a size to a number of bytes, because Caddy 1's units are powers of 1,024. */
function bytes({ text, position }: Word): string {
  const [, count, unit = ''] = /^(\d{1,9})([kmg]?b)?$/i.exec(text) ?? [];
  const size = Number(count) * (units[unit.toLowerCase()] ?? 1);
  if (count !== undefined && size > 0) return `${size}`;
  throw caddyfileError(position, `"${text}" is not a valid size`, 'Use a size such as 500kb, 100mb or 2gb.');
}
