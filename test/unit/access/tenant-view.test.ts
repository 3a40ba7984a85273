import { expect, test } from 'vitest';
import { createTenantView } from '../../../src/access/tenant-view.ts';

const foreignApp = {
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
])('does not redact a repository that the tenant sent as %s, even without its credentials', (url) => {
  const { redact } = createTenantView('agency', { apps: [foreignApp], nodes: [] }, `test\n${url}`);
  const hint = `covey secret set ${foreignApp.repo} key --branch test`;
  expect(redact(hint)).toBe(hint);
  expect(redact(foreignApp.name)).toBe('another app');
});
