import { posix } from 'node:path';
import { type Directive, directive, type Word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import type { V1Site } from './site.ts';

/**
 * `errors [LOG]` went to the log, as all errors do now; `errors { 404 page.html }` are pages in the
 * site's folder, or with a whole path anywhere; `errors visible` shows what went wrong.
 * @param headers what `header` of the site sets, which v1 did for errors too
 */
export function convertErrors(
  all: readonly Directive[],
  site: V1Site,
  headers: readonly Directive[],
): Directive[] {
  const pages = all.flatMap((from) => readPages(from, site));
  const isVisible = all.some(({ args }) => args[0]?.text === 'visible');
  const words = [...(isVisible ? shown : []), directive(['respond', inWords])];
  const [forAll = { code: [], lines: [] }] = pages.filter(({ code }) => code.length === 0);
  return [...pages.filter(({ code }) => code.length > 0), forAll].map(({ code, lines }) => {
    const block = [...headers, ...lines, ...words];
    return directive(['handle_errors', ...code], block.length > 1 ? [directive(['route'], block)] : block);
  });
}

/** What v1 said where there is no page: `404 Not Found`. */
const inWords = '{http.error.status_code} {http.error.status_text}';

/** What `errors visible` tells, where there is more to an error than its code. */
const shown = [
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
    const lines = served(page, site);
    return lines.length === 0 ? [] : [{ code: name.text === '*' ? [] : [name.text], lines }];
  });
}

/** None where the page can't be there: then v1 answered with the bare error. */
function served({ text, position }: Word, site: V1Site): Directive[] {
  const file = (name: string) => [
    directive(['rewrite', '*', `/${name.replace(/^\.?\/+/, '')}`], undefined, position),
    // what is behind it answers where the page is missing
    directive(['file_server'], [directive(['pass_thru'])]),
  ];
  if (posix.isAbsolute(text))
    return [directive(['root', '*', posix.dirname(text)]), ...file(posix.basename(text))];
  return site.root === undefined ? [] : file(text);
}
