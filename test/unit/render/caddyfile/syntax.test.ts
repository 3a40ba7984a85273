import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type Caddyfile,
  type CaddySite,
  type Directive,
  type Snippet,
  word,
} from '../../../../src/render/caddyfile/ast.ts';
import { tokenizeCaddyfile } from '../../../../src/render/caddyfile/lexer.ts';
import { parseCaddyfile } from '../../../../src/render/caddyfile/parser.ts';
import { printCaddyfile, printCaddyWord } from '../../../../src/render/caddyfile/printer.ts';

/** Reduces a tree to its texts, without positions and quote styles. */
function plain(file: Caddyfile) {
  const lines = (items: readonly Directive[]): unknown[] =>
    items.map(({ name, args, block }) => [[name, ...args].map(({ text }) => text), block && lines(block)]);
  return {
    options: file.options && lines(file.options),
    snippets: file.snippets.map(({ name, directives }) => [name, lines(directives)]),
    sites: file.sites.map(({ addresses, directives }) => [
      addresses.map(({ text }) => text),
      lines(directives),
    ]),
  };
}

describe('the lexer', () => {
  it.each<[string, string[]]>([
    ['a b\tc\n d', ['a', 'b', 'c', 'd']],
    ['a # comment "\nb#c', ['a', 'b#c']],
    ['"a b" `c "d"` "e \\"f\\" \\n"', ['a b', 'c "d"', 'e "f" \\n']],
    ['"two\nlines" x', ['two\nlines', 'x']],
    ['a\\\n  b', ['a', 'b']],
    ['a \\\r\n  b', ['a', 'b']],
    ['x <<EOF\n  one\n    two\n  EOF 200', ['x', 'one\n  two', '200']],
    ['\\<<EOF', ['<<EOF']],
    ['<<EOF x', ['<<EOF', 'x']],
    ['{$ENV} {http.request.uri} ""', ['{$ENV}', '{http.request.uri}', '']],
    ['\uFEFFa', ['a']],
    ['path C:\\dir\\file', ['path', 'C:\\dir\\file']],
  ])('splits %j into tokens', (text, expected) => {
    expect(tokenizeCaddyfile(text).map((token) => token.text)).toEqual(expected);
  });

  it('records the position of each token and whether it starts a line', () => {
    const tokens = tokenizeCaddyfile('a "b\nc" d\n  e \\\n f');
    expect(
      tokens.map(({ text, position, startsLine }) => [text, position.line, position.column, startsLine]),
    ).toEqual([
      ['a', 1, 1, true],
      ['b\nc', 1, 3, false],
      ['d', 2, 4, false],
      ['e', 3, 3, true],
      ['f', 4, 2, false],
    ]);
  });

  it.each([
    ['a "b', 'line 1, column 3: this quote (") is never closed'],
    ['a\n `b', 'line 2, column 2: this backquote (`) is never closed'],
    ['x <<EOF\nabc\n', 'line 1, column 3: the heredoc <<EOF is never closed'],
    ['x <<E!\nabc\nE!', '"<<E!" is not a valid heredoc marker'],
    ['x <<EOF\n  a\n b\n  EOF', 'line 3, column 1: this line is indented less'],
  ])('rejects %j', (text, message) => {
    expect(() => tokenizeCaddyfile(text)).toThrow(message);
  });
});

describe('the parser', () => {
  it('reads options, snippets, sites and nested blocks', () => {
    const text = `{
  email a@b.c
}
(common) {
  encode zstd
}
a.example.com, b.example.com,
http://c.example.com {
  import common
  handle /api/* {
    reverse_proxy x:80 {
      header_up A "b c"
    }
  }
}
d.example.com
{
}
`;
    expect(plain(parseCaddyfile(text))).toEqual({
      options: [[['email', 'a@b.c'], undefined]],
      snippets: [['common', [[['encode', 'zstd'], undefined]]]],
      sites: [
        [
          ['a.example.com', 'b.example.com', 'http://c.example.com'],
          [
            [['import', 'common'], undefined],
            [['handle', '/api/*'], [[['reverse_proxy', 'x:80'], [[['header_up', 'A', 'b c'], undefined]]]]],
          ],
        ],
        [['d.example.com'], []],
      ],
    });
  });

  it('reads a single site without braces, and a Caddy 1 block on one line', () => {
    expect(plain(parseCaddyfile('a.example.com\nroot /srv\ngzip')).sites).toEqual([
      [
        ['a.example.com'],
        [
          [['root', '/srv'], undefined],
          [['gzip'], undefined],
        ],
      ],
    ]);
    expect(plain(parseCaddyfile('a {\nproxy / b { websocket }\n}')).sites).toEqual([
      [['a'], [[['proxy', '/', 'b'], [[['websocket'], undefined]]]]],
    ]);
  });

  it.each([
    ['a {\n gzip\n', 'line 1, column 3: this "{" is never closed'],
    ['a {\n}\n}', 'line 3, column 1: this "}" has no matching "{"'],
    ['a,\n', 'line 1, column 1: another site address is expected'],
    ['a{\n}', 'a space is missing between "a" and "{"'],
    ['a {\n}\nb\ngzip', 'line 4, column 1: each site needs braces'],
    ['a {\n}\n{\n}', 'line 3, column 1: this block has no site address'],
    ['a {\n "{" x\n}', 'line 2, column 2: expected a directive, but found "{"'],
    ['(x) {\n}\n(x) {\n}', 'line 3, column 1: the snippet (x) is declared twice'],
    ['(x)\ngzip', 'the snippet (x) needs a block in braces'],
  ])('rejects %j', (text, message) => {
    expect(() => parseCaddyfile(text)).toThrow(`CADDYFILE`);
    expect(() => parseCaddyfile(text)).toThrow(message);
  });
});

describe('the printer', () => {
  const specialChars = fc.constantFrom(
    '"',
    '`',
    '\\',
    '\n',
    ' ',
    '<<',
    '<',
    '#',
    '{',
    '}',
    'EOF',
    ',',
    'a',
    '{$X}',
    '\\"',
    'é',
  );
  const text = fc
    .oneof(
      fc.string(),
      fc.array(specialChars, { maxLength: 8 }).map((parts) => parts.join('')),
    )
    .filter((value) => value !== '{' && value !== '}' && !value.includes('\r'));
  const someWord = fc.record({
    text,
    quote: fc.constantFrom('none' as const, 'double' as const, 'back' as const, 'heredoc' as const),
    position: fc.constant({ line: 0, column: 0 }),
  });
  const { directives } = fc.letrec<{ directive: Directive; directives: Directive[] }>((tie) => ({
    directives: fc.array(tie('directive'), { maxLength: 3, depthIdentifier: 'block' }),
    directive: fc.record(
      {
        name: someWord,
        args: fc.array(someWord, { maxLength: 3 }),
        block: fc.option(tie('directives'), { nil: undefined, maxDepth: 3, depthIdentifier: 'block' }),
      },
      { requiredKeys: ['name', 'args'] },
    ) as fc.Arbitrary<Directive>,
  }));
  const address = fc.stringMatching(/^[a-z0-9:/.*-]{1,12}$/).map((value) => word(value));
  const site: fc.Arbitrary<CaddySite> = fc.record({
    addresses: fc.array(address, { minLength: 1, maxLength: 3 }),
    directives,
  });
  const snippets: fc.Arbitrary<Snippet[]> = fc.uniqueArray(
    fc.record({
      // Any snippet name, even one that looks like a site. A comma is excluded because it separates
      // addresses.
      name: text.filter((value) => !value.includes(',')),
      directives,
      position: fc.constant({ line: 0, column: 0 }),
    }),
    { selector: ({ name }) => name, maxLength: 2 },
  );
  const file = fc.record(
    { options: directives, snippets, sites: fc.array(site, { maxLength: 3 }) },
    { requiredKeys: ['snippets', 'sites'] },
  ) as fc.Arbitrary<Caddyfile>;

  it('prints any tree so that the parser reads back the same words', async () => {
    await fc.assert(
      fc.property(file, (tree) => {
        const printed = printCaddyfile(tree);
        expect(plain(parseCaddyfile(printed))).toEqual(plain(tree));
        expect(printCaddyfile(parseCaddyfile(printed))).toBe(printed);
      }),
    );
  });

  it('relies on a parser that throws only CADDYFILE errors, for any input', async () => {
    await fc.assert(
      fc.property(
        fc.oneof(
          fc.string(),
          fc.array(specialChars).map((parts) => parts.join(' ')),
        ),
        (input) => {
          let tree: Caddyfile;
          try {
            tree = parseCaddyfile(input);
          } catch (error) {
            expect(error).toMatchObject({
              code: 'invalid',
              message: expect.stringContaining('CADDYFILE line'),
            });
            return;
          }
          expect(tree.sites).toBeDefined();
        },
      ),
    );
  });

  it('indents blocks and preserves the original quote styles', () => {
    const text = 'http://a {\n    log `x` "y z"\n    handle {\n        respond "a\\"b"\n    }\n}\n';
    expect(printCaddyfile(parseCaddyfile(text))).toBe(text);
  });
});

it('the printer rejects a word that no quote style can represent', () => {
  const text = 'a`\r\\';
  expect(() => printCaddyWord(word(text))).toThrow(
    `CADDYFILE: the text ${JSON.stringify(text)} cannot be quoted in Caddyfile syntax`,
  );
});
