import { type Directive, directive, type Word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { sortByLongestPath, v1PathPattern } from './matching.ts';
import type { V1Converter } from './site.ts';

/**
 * Converts `status CODE PATH` and `status CODE { PATH… }`. The longest matching path applies. Codes
 * of 400 and above use the error pages.
 */
export const convertV1Status: V1Converter = (all) =>
  sortByLongestPath(all.flatMap(readRules), ({ path }) => path.text).map(({ code, path }) => {
    const pattern = v1PathPattern(path);
    const matcher = pattern === '*' ? [] : [pattern];
    const name = Number(code) < 400 ? 'respond' : 'error';
    return directive([name, ...matcher, code], undefined, path.position);
  });

function readRules({ name: { position }, args, block }: Directive): { code: string; path: Word }[] {
  const [code, path, more] = args;
  const rows = block ?? [];
  const paths = path === undefined ? rows.map(({ name }) => name) : [path];
  const invalidRow = rows.find((row) => row.args.length > 0);
  if (
    code === undefined ||
    more !== undefined ||
    paths.length === 0 ||
    (path && block) ||
    invalidRow !== undefined
  ) {
    throw caddyfileError(
      invalidRow?.name.position ?? position,
      '"status" needs a code and a path, or a code and a block of paths',
    );
  }
  if (!/^[2-5]\d\d$/.test(code.text))
    throw caddyfileError(code.position, `"${code.text}" is not a valid status code`);
  return paths.map((each) => ({ code: code.text, path: each }));
}
