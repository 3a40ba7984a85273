import { describe, expect, it } from 'vitest';
import { readCaddyfile } from '../../../../src/render/caddyfile/app.ts';
import { parseCaddyfile } from '../../../../src/render/caddyfile/parser.ts';
import { printCaddyfile } from '../../../../src/render/caddyfile/printer.ts';
import { withoutSnippets } from '../../../../src/render/caddyfile/snippets.ts';
import { detectCaddyfileSyntax } from '../../../../src/render/caddyfile/syntax.ts';

/** Returns the lines of a site after its snippets are expanded. */
const lines = (site: string, snippets: string) =>
  printCaddyfile(withoutSnippets(readCaddyfile(`${snippets}\na {\n${site}\n}`)))
    .split('\n')
    .slice(1, -2)
    .map((line) => line.trim());

describe('snippet imports', () => {
  it.each([
    [
      'import s x "y z"',
      'respond "{args[1]}-{args[0]}"\nrespond {args.0}{args[7]}',
      ['respond "y z-x"', 'respond x{args[7]}'],
    ],
    [
      'import s x y z',
      'a {args[:]}\nb {args[1:]}\nc {args[:1]}\nd {args[2:9]}',
      ['a x y z', 'b y z', 'c x', 'd {args[2:9]}'],
    ],
    ['import s', '{args[:]}\nrespond ok', ['respond ok']],
    ['import s respond ok', '{args[:]}', ['respond ok']],
    ['import s', 'respond \\{args[0]\\}', ['respond {args[0]}']],
    ['import s {\n x 1\n y {\n  z\n }\n}', 'a {\n {block}\n}', ['a {', 'x 1', 'y {', 'z', '}', '}']],
    ['import s {\n x 1 {\n  z\n }\n y 2\n}', '{blocks.x}\n{blocks.none}', ['1', 'z']],
    ['import s', 'a\n{block}', ['a']],
    ['import s {\n import s {\n  x\n }\n}', 'a {\n {block}\n}', ['a {', 'a {', 'x', '}', '}']],
  ])('expands %s with the snippet %s', (site, snippet, expected) => {
    expect(lines(site, `(s) {\n${snippet}\n}`)).toEqual(expected);
  });

  it('finds a snippet that is defined later or named by an argument', () => {
    expect(lines('import s t', '(s) {\n import {args[0]} x\n}\n(t) {\n respond {args[0]}\n}')).toEqual([
      'respond x',
    ]);
  });

  it('creates sites from an import at the top level', () => {
    const text =
      'import s a, b {\n respond ok\n}\nc {\n}\n(s) {\n http://{args[0]} {args[1:]} {\n  log\n  {block}\n }\n}';
    const sites = 'http://a, b {\n    log\n    respond ok\n}\n\nc {\n}\n';
    expect(printCaddyfile(withoutSnippets(readCaddyfile(text)))).toBe(sites);
  });

  it.each([
    [
      'import s\n(s) {\n respond ok\n}',
      'line 3, column 2: "respond" is not a site because no block follows it',
    ],
    ['(s) {\n import t\n}\n(t) {\n import s\n}\na {\n import s\n}', '"import s" creates an import cycle'],
    [
      '(s) {\n import {args[0]}\n}\na {\n import s t\n}',
      'line 2, column 2: "import t" refers to an undefined snippet',
    ],
    ['(s) {\n respond {block}\n}\na {\n import s\n}', '"{block}" must be on its own line'],
    [
      '(s) {\n {block}\n}\na {\n import s {\n  bind 0.0.0.0\n }\n}',
      'line 6, column 3: "bind" is not allowed because covey sets it',
    ],
    [
      '(s) {\n root {args[0]}\n}\na {\n import s /data\n}',
      'line 2, column 7: "/data" contains private files of the node',
    ],
    [
      `${[...'abcdefghijklmnopq'].map((name, i) => `(${name}) {\n import ${'bcdefghijklmnopqr'[i]}\n import ${'bcdefghijklmnopqr'[i]}\n}`).join('\n')}\n(r) {\n}\nx {\n import a\n}`,
      'the file is too long after its snippets are expanded',
    ],
    [
      `${[...'abcdefghijklmnopqrstuvw'].map((name, i) => `(${name}) {\n import ${'bcdefghijklmnopqrstuvwx'[i]} {args[0]}{args[0]}\n}`).join('\n')}\n(x) {\n}\ny {\n import a long\n}`,
      'the file is too long after its snippets are expanded',
    ],
  ])('rejects %j', (text, message) => {
    expect(() => readCaddyfile(text)).toThrow(message);
  });
});

it.each([
  ['timeouts {\n read_timeout 5m\n}', 'v2'],
  ['timeouts {\n read 5m\n}', 'v1'],
  ['timeouts 5m', 'v1'],
])('detects the Caddy version from the form of `timeouts`: %j', (line, version) => {
  const text = `a {\n${line}\n}`;
  expect(detectCaddyfileSyntax(parseCaddyfile(text), text)).toBe(version);
});
