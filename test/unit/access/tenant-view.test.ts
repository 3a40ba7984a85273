import { expect, test } from 'vitest';
import { createTenantView } from '../../../src/access/tenant-view.ts';
import { redactForTenant } from '../../../src/handlers/access/guard.ts';
import { condition, entrance } from '../../support/entrance.ts';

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

test("an app's entrances name only the tenant's own apps, and are otherwise unchanged", () => {
  const apps = [
    { ...foreignApp, name: 'blog', project: 'blog', owner: 'agency', containers: { web: 'blog-web-1' } },
    { ...foreignApp, name: 'web', project: 'web', volumes: ['site', 'password', 'apps'] },
    { ...foreignApp, name: 'crm', project: 'crm' },
    foreignApp,
  ];
  const site = entrance({ name: 'crm.example.com', conditions: [condition({ method: 'password' })] });
  const link = (name: string) => entrance({ kind: 'link', name, clients: 'apps' });
  const replyOf = (names: string[]) => ({
    routes: { entrances: [site, ...names.map(link)] },
    plan: { entrances: { changes: names.map((name) => ({ before: link(name) })) } },
  });
  const view = createTenantView('agency', { apps, nodes: [] });
  expect(redactForTenant(replyOf(apps.map(({ name }) => name)), view)).toEqual(replyOf(['blog', '', '', '']));
});
