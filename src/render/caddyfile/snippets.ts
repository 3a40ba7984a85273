import type { Caddyfile, Directive, Snippet, Word } from './ast.ts';
import { caddyfileError, type Position } from './lexer.ts';

/**
 * Longest file once its snippets are in their places, in characters: each can bring the next one
 * several times.
 */
const MOST = 5_000_000;

/** What a directive counts for besides what arguments bring into it, in characters. */
const DIRECTIVE = 100;

/**
 * Directives with what each `import` brings in its place, as Caddy does it: arguments and blocks
 * filled in, also within other directives. Any snippet of the file will do, wherever it stands.
 * @throws CoveyError `invalid` with line and column for an import of anything else
 */
export function expandAll(directives: readonly Directive[], snippets: readonly Snippet[]): Directive[] {
  const known = new Map(snippets.map((snippet) => [snippet.name, snippet]));
  let length = 0;
  const grow = (by: number, { position }: Word) => {
    length += by;
    if (length > MOST) throw caddyfileError(position, 'the file is too long after its snippets are expanded');
  };
  const expanded = (items: readonly Directive[], within: readonly string[]): Directive[] =>
    items.flatMap((item) => {
      const { name, args, block } = item;
      grow(DIRECTIVE, name);
      const inner = block && { block: expanded(block, within) };
      if (name.text !== 'import') return [{ ...item, ...inner }];
      const [wanted, ...rest] = args;
      const found = known.get(wanted?.text ?? '');
      if (found === undefined) throw noSnippet(wanted?.text ?? '', name.position);
      if (within.includes(found.name)) throw inCircle(found.name, name.position);
      const brought = filled(found.directives, { args: rest, block: inner?.block ?? [], grow });
      return expanded(brought, [...within, found.name]);
    });
  return expanded(directives, []);
}

function noSnippet(wanted: string, position: Position): Error {
  const hint = 'Import only snippets that are defined in the same CADDYFILE.';
  return caddyfileError(position, `"import ${wanted}" refers to an undefined snippet`, hint);
}

function inCircle(wanted: string, position: Position): Error {
  return caddyfileError(position, `"import ${wanted}" creates an import cycle`);
}

/** What an `import` has besides the name. */
interface Given {
  readonly args: readonly Word[];
  readonly block: readonly Directive[];
  /** Told of each that is put somewhere, before it is. */
  readonly grow: (by: number, at: Word) => void;
}

function filled(directives: readonly Directive[], given: Given): Directive[] {
  return directives.flatMap((item) => {
    const { block } = item;
    const inserted = insertedBy(item, given);
    if (inserted !== undefined) return inserted;
    const [name, ...args] = [item.name, ...item.args].flatMap((word) => filledWord(word, given));
    // as a line of its own `{args[:]}` is nothing where there are no arguments
    if (name === undefined) return [];
    return [{ name, args, ...(block && { block: filled(block, given) }) }];
  });
}

/**
 * `{block}` stands for all of the import's block, `{blocks.NAME}` for what it says behind that
 * name.
 */
function insertedBy({ name, args, block }: Directive, given: Given): readonly Directive[] | undefined {
  const word = [name, ...args].find(({ text }) => /^\{block\}$|^\{blocks\..*\}$/s.test(text));
  if (word === undefined) return undefined;
  if (args.length > 0 || block !== undefined) {
    throw caddyfileError(word.position, `"${word.text}" must be on its own line`);
  }
  given.grow(given.block.length, word);
  if (word.text === '{block}') return given.block;
  const wanted = word.text.slice('{blocks.'.length, -1);
  const found = given.block.findLast((each) => each.name.text === wanted);
  const [first, ...rest] = found?.args ?? [];
  return [...(first ? [{ name: first, args: rest }] : []), ...(found?.block ?? [])];
}

/**
 * A word of a snippet: `{args[1]}` in it is the second argument, and `{args[1:]}` alone all from
 * the second on.
 */
function filledWord(word: Word, { args, grow }: Given): Word[] {
  const range = /^\{args\[(\d*):(\d*)\]\}$/.exec(word.text);
  if (range !== null) {
    const [from, to] = [Number(range[1]), range[2] ? Number(range[2]) : args.length];
    if (from <= to && to <= args.length) {
      grow(
        args.reduce((sum, { text }) => sum + text.length + 1, 0),
        word,
      );
      return args.slice(from, to);
    }
  }
  // Caddy takes a backslash off a brace here, besides the one that it takes off at each request.
  const text = word.text.replace(
    /\\([{}])|\{args(?:\[(\d+)\]|\.(\d+))\}/g,
    (all, brace?: string, index?: string, old?: string) => {
      const text = brace ?? args[Number(index ?? old)]?.text ?? all;
      grow(text.length, word);
      return text;
    },
  );
  if (/^[{}]$/.test(text) && word.quote === 'none')
    throw caddyfileError(word.position, `"${word.text}" could expand to a single brace`);
  return [text === word.text ? word : { ...word, text }];
}

/**
 * The file with what its snippets bring in their places, and without them. Errors as `expandAll`.
 */
export function withoutSnippets(file: Caddyfile): Caddyfile {
  const sites = file.sites.map((site) => ({
    ...site,
    directives: expandAll(site.directives, file.snippets),
  }));
  return { ...file, snippets: [], sites };
}

/**
 * What `expandAll` does not see, since no site imports it. What an argument names is not known
 * here.
 * @throws CoveyError `invalid` for an import of anything but another snippet of the file
 */
export function checkImports({ snippets }: Caddyfile): void {
  const known = new Set(snippets.map(({ name }) => name));
  const check = (directives: readonly Directive[], own: string): void => {
    for (const { name, args, block } of directives) {
      const wanted = args[0]?.text ?? '';
      if (name.text === 'import' && !takesArgument(wanted)) {
        if (wanted === own) throw inCircle(wanted, name.position);
        if (!known.has(wanted)) throw noSnippet(wanted, name.position);
      }
      if (block !== undefined) check(block, own);
    }
  };
  for (const { name, directives } of snippets) check(directives, name);
}

const takesArgument = (text: string): boolean => text.includes('{args');

const importsByArgument = (directives: readonly Directive[]): boolean =>
  directives.some(
    ({ name, args, block = [] }) =>
      (name.text === 'import' && takesArgument(args[0]?.text ?? '')) || importsByArgument(block),
  );

/** Gives each snippet a name of its owner's, so that files of several owners can stand in one. */
export function renameSnippets(file: Caddyfile, rename: (name: string) => string): Caddyfile {
  // which one an argument names shows only at its import
  if (file.snippets.some(({ directives }) => importsByArgument(directives))) return withoutSnippets(file);
  const known = new Set(file.snippets.map(({ name }) => name));
  const renamed = (directives: readonly Directive[]): Directive[] =>
    directives.map((item) => {
      const [first, ...rest] = item.args;
      const isOurs = item.name.text === 'import' && first !== undefined && known.has(first.text);
      const args = isOurs ? [{ ...first, text: rename(first.text) }, ...rest] : item.args;
      return { name: item.name, args, ...(item.block === undefined ? {} : { block: renamed(item.block) }) };
    });
  return {
    ...file,
    snippets: file.snippets.map((item) => ({
      ...item,
      name: rename(item.name),
      directives: renamed(item.directives),
    })),
    sites: file.sites.map((site) => ({ ...site, directives: renamed(site.directives) })),
  };
}
