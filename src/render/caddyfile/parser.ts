import type { Caddyfile, CaddySite, Directive, Snippet, Word } from './ast.ts';
import { type CaddyfilePosition, type CaddyfileToken, caddyfileError, tokenizeCaddyfile } from './lexer.ts';
import { expandImports } from './snippets.ts';

/**
 * Parses a Caddyfile into a tree. The grammar is the same for Caddy 1 and 2, and directives are not
 * interpreted.
 * @throws CoveyError `invalid` with line and column
 */
export function parseCaddyfile(text: string): Caddyfile {
  const stream = tokenStream(tokenizeCaddyfile(text));
  const snippets: Snippet[] = [];
  /** Sites, and top-level imports of snippets that contain sites. */
  const sites: (CaddySite | Directive)[] = [];
  let options: readonly Directive[] | undefined;
  for (let token = stream.peek(); token !== undefined; token = stream.peek()) {
    if (isBrace(token, '{')) {
      if (options !== undefined || snippets.length > 0 || sites.length > 0) {
        throw caddyfileError(
          token.position,
          'this block has no site address, and a global options block must come first in the file',
        );
      }
      options = readBlock(stream);
      continue;
    }
    if (token.text === 'import') {
      sites.push(readDirective(stream));
      continue;
    }
    const addresses = readAddresses(stream);
    const first = addresses[0];
    const snippet = addresses.length === 1 ? /^\((.*)\)$/s.exec(first?.text ?? '') : null;
    if (snippet !== null) {
      snippets.push(readSnippet(stream, snippets, snippet[1] ?? '', token.position));
      continue;
    }
    sites.push({ addresses, directives: readSite(stream, sites.length > 0) });
  }
  const all = sites.flatMap((each) => ('name' in each ? importedSites(each, snippets) : [each]));
  return { ...(options === undefined ? {} : { options }), snippets, sites: all };
}

/** Expands a top-level import. Each directive with a block in the snippet becomes a site. */
function importedSites(item: Directive, snippets: readonly Snippet[]): CaddySite[] {
  return expandImports([item], snippets).map(({ name, args, block }) => {
    if (block !== undefined) return { addresses: [name, ...args].flatMap(splitAddress), directives: block };
    throw caddyfileError(name.position, `"${name.text}" is not a site because no block follows it`);
  });
}

const splitAddress = (word: Word): Word[] =>
  word.text.split(',').flatMap((text) => (text === '' ? [] : [{ ...word, text }]));

interface Stream {
  peek(): CaddyfileToken | undefined;
  next(): CaddyfileToken | undefined;
}

function tokenStream(tokens: readonly CaddyfileToken[]): Stream {
  let index = 0;
  return {
    peek: () => tokens[index],
    next: () => tokens[index++],
  };
}

function isBrace(token: CaddyfileToken, brace: '{' | '}'): boolean {
  return token.text === brace && token.quote === 'none';
}

/**
 * Reads site addresses, separated by spaces or commas. A trailing comma continues on the next line.
 */
function readAddresses(stream: Stream): Word[] {
  const addresses: Word[] = [];
  let comma: CaddyfilePosition | undefined;
  for (let token = stream.peek(); token !== undefined; token = stream.peek()) {
    if (isBrace(token, '{')) break;
    if (isBrace(token, '}')) throw caddyfileError(token.position, 'this "}" has no matching "{"');
    if (addresses.length > 0 && token.startsLine && comma === undefined) break;
    stream.next();
    addresses.push(...splitAddress(asWord(token)));
    comma = token.text.endsWith(',') ? token.position : undefined;
    if (token.text.endsWith('{')) {
      throw caddyfileError(token.position, `a space is missing between "${token.text.slice(0, -1)}" and "{"`);
    }
  }
  if (comma !== undefined) throw caddyfileError(comma, 'another site address is expected after this comma');
  return addresses;
}

function readSite(stream: Stream, hasEarlierSites: boolean): Directive[] {
  const token = stream.peek();
  if (token === undefined) return [];
  if (isBrace(token, '{')) return readBlock(stream);
  if (hasEarlierSites)
    throw caddyfileError(token.position, 'each site needs braces if the file has several sites');
  return readDirectives(stream, undefined);
}

function readSnippet(
  stream: Stream,
  declared: readonly Snippet[],
  name: string,
  position: CaddyfilePosition,
): Snippet {
  const token = stream.peek();
  if (token === undefined || !isBrace(token, '{')) {
    throw caddyfileError(position, `the snippet (${name}) needs a block in braces`);
  }
  if (declared.some((other) => other.name === name)) {
    throw caddyfileError(position, `the snippet (${name}) is declared twice`);
  }
  return { name, directives: readBlock(stream), position };
}

/** Reads a block, including both of its braces. */
function readBlock(stream: Stream): Directive[] {
  const open = stream.next();
  const directives = readDirectives(stream, open?.position);
  stream.next();
  return directives;
}

/**
 * Reads directives up to the closing brace, which is not consumed. If `open` is undefined, reads to
 * the end of the file.
 */
function readDirectives(stream: Stream, open: CaddyfilePosition | undefined): Directive[] {
  const directives: Directive[] = [];
  for (let token = stream.peek(); token !== undefined; token = stream.peek()) {
    if (isBrace(token, '}')) {
      if (open === undefined) throw caddyfileError(token.position, 'this "}" has no matching "{"');
      return directives;
    }
    directives.push(readDirective(stream));
  }
  if (open !== undefined) throw caddyfileError(open, 'this "{" is never closed');
  return directives;
}

function readDirective(stream: Stream): Directive {
  const name = readName(stream);
  const args: Word[] = [];
  for (let token = stream.peek(); token !== undefined; token = stream.peek()) {
    // A "}" on the same line also ends the directive: Caddy 1 accepted `proxy / b { websocket }`.
    if (token.startsLine || isBrace(token, '}')) break;
    if (isBrace(token, '{')) return { name, args, block: readBlock(stream) };
    stream.next();
    args.push(asWord(token));
  }
  return { name, args };
}

const asWord = ({ text, quote, position }: CaddyfileToken): Word => ({ text, quote, position });

function readName(stream: Stream): Word {
  const name = asWord(stream.next() as CaddyfileToken);
  if (name.text !== '{' && name.text !== '}') return name;
  const hint = 'Put the opening brace at the end of the line that starts the block.';
  throw caddyfileError(name.position, `expected a directive, but found "${name.text}"`, hint);
}
