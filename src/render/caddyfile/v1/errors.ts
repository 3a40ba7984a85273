import { posix } from 'node:path';
import { type Directive, directive, type Word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import type { V1Site } from './site.ts';

/**
 * Converts `errors`. The log of `errors [LOG]` is ignored, because all errors are logged anyway.
 * `errors { 404 page.html }` names pages in the site's root or at an absolute path. `errors
 * visible` shows the error message.
 * @param headers the site's `header` rules, which Caddy 1 also applied to errors
 */
export function convertV1Errors(
  all: readonly Directive[],
  site: V1Site,
  headers: readonly Directive[],
): Directive[] {
  const pages = all.flatMap((from) => readPages(from, site));
  const isVisible = all.some(({ args }) => args[0]?.text === 'visible');
  const fallback = [...(isVisible ? visibleError : []), directive(['respond', V1_PLAIN_ERROR_BODY])];
  const [forAll = { code: [], lines: [] }] = pages.filter(({ code }) => code.length === 0);
  return [...pages.filter(({ code }) => code.length > 0), forAll].map(({ code, lines }) => {
    const block = [...headers, ...lines, ...fallback];
    return directive(['handle_errors', ...code], block.length > 1 ? [directive(['route'], block)] : block);
  });
}

/** The body that Caddy 1 sent if there was no error page, such as `404 Not Found`. */
export const V1_PLAIN_ERROR_BODY = '{http.error.status_code} {http.error.status_text}';

/** The response for `errors visible`, if the error has a message in addition to its status. */
const visibleError = [
  directive(['@told', 'expression', '{http.error.message} != ""']),
  directive([
    'respond',
    '@told',
    '[ERROR {http.error.status_code} {http.request.uri.path}] {http.error.message}',
  ]),
];

function readPages(from: Directive, site: V1Site): { code: string[]; lines: Directive[] }[] {
  if (from.args.length > 1)
    throw caddyfileError(from.name.position, '"errors" accepts only one argument and a block');
  return (from.block ?? []).flatMap(({ name, args: [page, more] }) => {
    if (name.text.startsWith('rotate_')) return [];
    if (!/^([45]\d\d|\*)$/.test(name.text) || page === undefined || more !== undefined) {
      throw caddyfileError(
        name.position,
        `"${name.text}" in "errors" must be an error status code followed by one page`,
      );
    }
    const lines = servePage(page, site);
    return lines.length === 0 ? [] : [{ code: name.text === '*' ? [] : [name.text], lines }];
  });
}

/**
 * Returns the directives that serve an error page. Returns none if the page cannot exist, in which
 * case Caddy 1 sent the plain error.
 */
function servePage({ text, position }: Word, site: V1Site): Directive[] {
  const file = (name: string) => [
    directive(['rewrite', '*', `/${name.replace(/^\.?\/+/, '')}`], undefined, position),
    // If the page is missing, the next handler responds.
    directive(['file_server'], [directive(['pass_thru'])]),
  ];
  if (posix.isAbsolute(text))
    return [directive(['root', '*', posix.dirname(text)]), ...file(posix.basename(text))];
  return site.root === undefined ? [] : file(text);
}
