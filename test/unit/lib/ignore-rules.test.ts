import { expect, it } from 'vitest';
import { dockerfileSources } from '../../../src/lib/dockerfile-sources.ts';
import { isIgnoredBy, parseDockerignore, parseGitignore } from '../../../src/lib/ignore-rules.ts';

it.each([
  ['*.log', 'a/b.log', true],
  ['/*.log', 'a/b.log', undefined],
  ['a/*.log', 'x/a/b.log', undefined],
  ['a/**/b', 'a/b', true],
  ['a/**', 'a', undefined],
  ['a/**', 'a/b/c', true],
  ['build/', 'build', undefined],
  ['*\n!keep', 'keep', false],
  ['*.py[cod]', 'a.pyc', true],
  ['[!a-c]x', 'bx', undefined],
  ['[z-a]', 'm', undefined],
  ['a[(', 'a[(', true],
  ['\\#a\r\n# b', '#a', true],
  ['\xef\xbb\xbfa  ', 'a', true],
  ['a.b', 'axb', undefined],
])('applies the .gitignore %j to the file %s: %s', (text, path, expected) => {
  expect(isIgnoredBy(parseGitignore(text), path, false)).toBe(expected);
});

it.each([
  ['*.log', 'a/b.log', undefined],
  ['**/*.log', 'a/b.log', true],
  ['./dist/', 'dist/a', true],
  ['*\n!dist', 'dist/a', false],
  ['.', 'a', undefined],
])('applies the .dockerignore %j to the file %s: %s', (text, path, expected) => {
  expect(isIgnoredBy(parseDockerignore(text), path, false)).toBe(expected);
});

it.each([
  ['COPY a b /app/', ['a', 'b']],
  ['copy --chown=1:1 dist \\\n # comment\n  /app\r\n', ['dist']],
  ['COPY ["a b", "/app"]', ['a b']],
  ['COPY --from=build /out /app', []],
  ['ADD https://example.com/a /a', []],
  ['COPY $JAR app.jar', ['.']],
  ['RUN --mount=type=cache,target=/c --mount=source=lock,target=/l make', ['lock']],
  ['RUN cp a b', []],
])('finds the sources of the Dockerfile %j', (dockerfile, expected) => {
  expect(dockerfileSources(dockerfile)).toEqual(expected);
});
