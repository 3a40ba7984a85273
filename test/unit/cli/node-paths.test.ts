import { expect, test } from 'vitest';
import { withNodePaths } from '../../../src/cli/output.ts';

const mount = { source: '/srv/$& apps/shop (1)', target: '/work/shop (1)', machineId: '' };

test.each([
  ['1 problem in /work/shop (1):', '1 problem in /srv/$& apps/shop (1):'],
  ['Cannot read "/work/shop (1)/.env".', 'Cannot read "/srv/$& apps/shop (1)/.env".'],
  ['It is in /work/shop (1).', 'It is in /srv/$& apps/shop (1).'],
])('the mount point in %j becomes the directory on the node', (text, expected) => {
  expect(withNodePaths(text, mount)).toBe(expected);
});

test.each(['/work/shop (1)-old', '/work/shop (1).bak', '/home/work/shop (1)', './work/shop (1)'])(
  'the similar path %j is unchanged',
  (text) => {
    expect(withNodePaths(text, mount)).toBe(text);
  },
);

test.each(['/work', '/work/'])('the unnamed mount point %j is not replaced', (target) => {
  expect(withNodePaths('web:/work/ and /work', { ...mount, target })).toBe('web:/work/ and /work');
});
