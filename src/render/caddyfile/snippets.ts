import type { Caddyfile, Directive, Snippet, Word } from './ast.ts';
import { type CaddyfilePosition, caddyfileError } from './lexer.ts';

/**
 * The size limit of an expanded file. Snippets that import each other repeatedly grow
 * exponentially.
 */
const MAX_EXPANDED_CHARS = 5_000_000;

/** The size that is counted for each directive, in addition to the arguments inserted into it. */
const CHARS_PER_DIRECTIVE = 100;

/**
 * Replaces each `import` with its snippet, as Caddy does. Arguments and blocks are filled in, and
 * nested imports are expanded too. A snippet can be defined anywhere in the file.
 * @throws CoveyError `invalid` with line and column for an import of anything but a snippet
 */
export function expandImports(directives: readonly Directive[], snippets: readonly Snippet[]): Directive[] {
  const byName = new Map(snippets.map((snippet) => [snippet.name, snippet]));
  let length = 0;
  const grow = (by: number, { position }: Word) => {
    length += by;
    if (length > MAX_EXPANDED_CHARS)
      throw caddyfileError(position, 'the file is too long after its snippets are expanded');
  };
  const expand = (items: readonly Directive[], importChain: readonly string[]): Directive[] =>
    items.flatMap((item) => {
      const { name, args, block } = item;
      grow(CHARS_PER_DIRECTIVE, name);
      const inner = block && { block: expand(block, importChain) };
      if (name.text !== 'import') return [{ ...item, ...inner }];
      const [target, ...rest] = args;
      const snippet = byName.get(target?.text ?? '');
      if (snippet === undefined) throw undefinedSnippetError(target?.text ?? '', name.position);
      if (importChain.includes(snippet.name)) throw importCycleError(snippet.name, name.position);
      const imported = fillDirectives(snippet.directives, { args: rest, block: inner?.block ?? [], grow });
      return expand(imported, [...importChain, snippet.name]);
    });
  return expand(directives, []);
}

function undefinedSnippetError(target: string, position: CaddyfilePosition): Error {
  const hint = 'Import only snippets that are defined in the same CADDYFILE.';
  return caddyfileError(position, `"import ${target}" refers to an undefined snippet`, hint);
}

function importCycleError(target: string, position: CaddyfilePosition): Error {
  return caddyfileError(position, `"import ${target}" creates an import cycle`);
}

/** The arguments and the block of an `import`. */
interface ImportInput {
  readonly args: readonly Word[];
  readonly block: readonly Directive[];
  /** Called with the size of each insertion before it is made, to enforce the size limit. */
  readonly grow: (by: number, at: Word) => void;
}

function fillDirectives(directives: readonly Directive[], input: ImportInput): Directive[] {
  return directives.flatMap((item) => {
    const { block } = item;
    const inserted = insertedBy(item, input);
    if (inserted !== undefined) return inserted;
    const [name, ...args] = [item.name, ...item.args].flatMap((word) => fillWord(word, input));
    // A line with only `{args[:]}` disappears if there are no arguments.
    if (name === undefined) return [];
    return [{ name, args, ...(block && { block: fillDirectives(block, input) }) }];
  });
}

/**
 * Returns the directives that replace `{block}` (the import's entire block) or `{blocks.NAME}` (the
 * content after that name in the block). Returns undefined for any other directive.
 */
function insertedBy({ name, args, block }: Directive, input: ImportInput): readonly Directive[] | undefined {
  const word = [name, ...args].find(({ text }) => /^\{block\}$|^\{blocks\..*\}$/s.test(text));
  if (word === undefined) return undefined;
  if (args.length > 0 || block !== undefined) {
    throw caddyfileError(word.position, `"${word.text}" must be on its own line`);
  }
  input.grow(input.block.length, word);
  if (word.text === '{block}') return input.block;
  const target = word.text.slice('{blocks.'.length, -1);
  const found = input.block.findLast((each) => each.name.text === target);
  const [first, ...rest] = found?.args ?? [];
  return [...(first ? [{ name: first, args: rest }] : []), ...(found?.block ?? [])];
}

/**
 * Fills arguments into a word of a snippet. `{args[1]}` within a word is the second argument, and
 * the word `{args[1:]}` is all arguments from the second on.
 */
function fillWord(word: Word, { args, grow }: ImportInput): Word[] {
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
  // Caddy removes one backslash before a brace here, and another one when it handles a request.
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
 * Returns the file with all imports expanded and its snippets removed. Throws like `expandImports`.
 */
export function withoutSnippets(file: Caddyfile): Caddyfile {
  const sites = file.sites.map((site) => ({
    ...site,
    directives: expandImports(site.directives, file.snippets),
  }));
  return { ...file, snippets: [], sites };
}

/**
 * Checks the imports inside snippets, which `expandImports` never sees if no site uses the snippet.
 * Imports whose name comes from an argument cannot be checked here.
 * @throws CoveyError `invalid` for an import of anything but another snippet of the file
 */
export function checkSnippetImports({ snippets }: Caddyfile): void {
  const names = new Set(snippets.map(({ name }) => name));
  const check = (directives: readonly Directive[], snippetName: string): void => {
    for (const { name, args, block } of directives) {
      const target = args[0]?.text ?? '';
      if (name.text === 'import' && !takesArgument(target)) {
        if (target === snippetName) throw importCycleError(target, name.position);
        if (!names.has(target)) throw undefinedSnippetError(target, name.position);
      }
      if (block !== undefined) check(block, snippetName);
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

/** Renames each snippet and its imports, so that the files of several owners can be combined. */
export function renameSnippets(file: Caddyfile, rename: (name: string) => string): Caddyfile {
  // An import by argument cannot be renamed, because its target is only known after expansion.
  if (file.snippets.some(({ directives }) => importsByArgument(directives))) return withoutSnippets(file);
  const names = new Set(file.snippets.map(({ name }) => name));
  const renamed = (directives: readonly Directive[]): Directive[] =>
    directives.map((item) => {
      const [first, ...rest] = item.args;
      const isSnippetImport = item.name.text === 'import' && first !== undefined && names.has(first.text);
      const args = isSnippetImport ? [{ ...first, text: rename(first.text) }, ...rest] : item.args;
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
