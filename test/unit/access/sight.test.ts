import { expect, test } from 'vitest';
import { createSight } from '../../../src/access/sight.ts';

const theirs = {
  name: 'shop_master.11111',
  project: 'shopmaster11111',
  repo: 'https://git.example.com/agency/shop',
  owner: undefined,
  master: 'n1',
  slave: undefined,
  volumes: [],
};

test.each([
  'https://git.example.com/agency/shop.git',
  'https://token@git.example.com/agency/shop',
  'https://bot:pass@git.example.com/agency/shop',
])('a repository that a tenant has named as %s is told again without who fetches it', (asked) => {
  const { text } = createSight('agency', { apps: [theirs], nodes: [] }, `test\n${asked}`);
  const hint = `covey secret set ${theirs.repo} key --branch test`;
  expect(text(hint)).toBe(hint);
  expect(text(theirs.name)).toBe('another app');
});
