import type { Directive } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { convertV1Duration } from './site.ts';

const names = new Set(['read', 'header', 'write', 'idle']);

/**
 * Returns the response timeout from `timeouts 300s`, `timeouts none` or the `write` line of a
 * block. The other lines are ignored, because they apply to the client's connection, which all
 * sites now share.
 */
export function readV1ResponseTimeout(from: Directive): string | undefined {
  const all = from.args[0];
  if (all !== undefined && from.block === undefined && from.args.length === 1) return convertV1Duration(all);
  if (from.block === undefined || from.args.length > 0) {
    throw caddyfileError(
      from.name.position,
      '"timeouts" needs one duration, or a block',
      'For example, write `timeouts 300s`.',
    );
  }
  const times = from.block.map(({ name, args: [value, more] }) => {
    if (!names.has(name.text) || value === undefined || more !== undefined) {
      throw caddyfileError(
        name.position,
        `"${name.text}" is not valid in a "timeouts" block (expected read, write, header or idle with a duration)`,
      );
    }
    return { name: name.text, time: convertV1Duration(value) };
  });
  return times.findLast(({ name }) => name === 'write')?.time;
}
