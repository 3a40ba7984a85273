import { argTexts, type Directive, directive } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';

/**
 * Converts `tls self_signed`, `tls EMAIL` and `tls CERT KEY`. `tls off` is dropped, because it is
 * only accepted in sites whose addresses use http://.
 */
export function convertTls(all: readonly Directive[]): Directive[] {
  return all.flatMap((from) => {
    const [first, second, third] = argTexts(from);
    const { position } = from.name;
    if (from.block !== undefined || third !== undefined || first === undefined) {
      throw caddyfileError(
        position,
        'a Caddy 1 "tls" is supported only with one or two arguments and no block',
        'Rewrite the CADDYFILE in Caddy 2 syntax.',
      );
    }
    if (first === 'self_signed') return [directive(['tls', 'internal'], undefined, position)];
    if (first === 'off') return [];
    if (second === undefined && !first.includes('@')) {
      throw caddyfileError(
        position,
        `"tls ${first}" is not valid (expected tls self_signed, tls off, tls EMAIL or tls CERT KEY)`,
      );
    }
    return [from];
  });
}
