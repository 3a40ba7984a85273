import { describe, expect, test } from 'vitest';
import {
  chooseCopyTarget,
  demandsDirectory,
  sourceNameOf,
} from '../../../../src/lib/file-copy/destination.ts';
import { linkLeavesTree } from '../../../../src/lib/file-copy/entry-rules.ts';

describe('the destination rules of docker cp', () => {
  const targetOf = (source: string, isDirectory: boolean, typed: string, kind: string | undefined) =>
    chooseCopyTarget(
      { name: sourceNameOf(source), isDirectory },
      { path: '/to', kind, mustBeDirectory: demandsDirectory(typed) },
    );

  test.each([
    ['a/file', false, '/to', undefined, '/to'],
    ['a/file', false, '/to', 'FILE', '/to'],
    ['a/file', false, '/to', 'DIRECTORY', '/to/file'],
    ['a/dir', true, '/to', undefined, '/to'],
    ['a/dir', true, '/to/', undefined, '/to'],
    ['a/dir/', true, '/to', 'DIRECTORY', '/to/dir'],
    ['a/dir/.', true, '/to', 'DIRECTORY', '/to'],
    ['..', true, '/to', 'DIRECTORY', '/to'],
  ])('%s (directory: %s) copied to %s (%s) becomes %s', (source, isDirectory, typed, kind, expected) => {
    expect(targetOf(source, isDirectory, typed, kind)).toBe(expected);
  });

  test.each([
    ['file', false, '/to/', undefined, 'not-found'],
    ['file', false, '/to/', 'FILE', 'conflict'],
    ['dir', true, '/to', 'FILE', 'conflict'],
  ])('%s (directory: %s) copied to %s (%s) fails with %s', (source, isDirectory, typed, kind, code) => {
    expect(() => targetOf(source, isDirectory, typed, kind)).toThrow(expect.objectContaining({ code }));
  });
});

test.each([
  ['link', 'file', false],
  ['link', '.', false],
  ['a/link', '../file', false],
  ['a/b/link', './../../a/file', false],
  ['link', '..', true],
  ['a/link', '../../file', true],
  ['link', '/etc/passwd', true],
  ['a/b/link', 'other-link/..', true],
  ['', 'file', true],
])('the link "%s" to "%s" leaves its tree: %s', (path, linkTarget, expected) => {
  expect(linkLeavesTree({ path, linkTarget })).toBe(expected);
});
