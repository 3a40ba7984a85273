import { expect, test } from 'vitest';
import { inspectAppSource, prepareComposeUpload } from '../../../src/workflows/compose-source.ts';

test.each([
  [
    'services: { db: { image: postgres }, web: { image: "r.example:5000/a/photos:3", ports: [80] } }',
    'photos',
  ],
  ['name: My_Shop\nservices: { web: null }', 'my-shop'],
  ['name: a\nx-covey: { name: b }\nservices: { web: { ports: !reset [] } }', 'b'],
  ['x-a: &a { image: $IMAGE }\nservices: { web: { <<: *a } }', 'app'],
  ['services: { web: { build: "https://git.example.com/a.git" } }', 'app'],
])('the compose file %j suggests the name %s', (compose, name) => {
  expect(inspectAppSource({ compose }).name).toBe(name);
});

test.each([
  ['not valid YAML in line 2', 'services:\n\tweb: {}'],
  ['has no services', 'hello'],
  ['Service web has `build:`', 'services: { web: { build: . } }'],
  ['larger than 256 KiB', 'é'.repeat(140_000)],
])('rejects an upload with the error "%s"', (message, compose) => {
  expect(() => prepareComposeUpload('shop', { compose })).toThrow(message);
});

test('a byte order mark and CRLF do not change the upload', () => {
  const commitOf = (compose: string) => prepareComposeUpload('shop', { compose }).commit;
  expect(commitOf('\uFEFFservices:\r\n  web: {}\r\n')).toBe(commitOf('services:\n  web: {}\n'));
});
