import { describe, expect, test } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { FAKE_TENANT } from '../../support/fake-responses/cluster.ts';
import { useBrowser } from './browser.ts';
import { openClusterPage } from './cluster-pages.ts';

useBrowser();

test('the activity page filters by outcome, and requests the history of a selected app', async () => {
  const ui = await openClusterPage('#/activity');
  await ui.select('Outcome', 'failed');
  await ui.waitForText('1 of 15 operations');
  expect(await ui.textsOf('tbody th small')).toEqual(['The healthcheck of web fails since 60 s']);
  await ui.expectNoDefects();
  await ui.select('App', 'shop_main.41111');
  await ui.click('Clear the filters');
  await ui.waitForText('3 of 3 operations');
  expect(ui.requests.History).toContainEqual({
    app: 'shop_main.41111',
    until: '',
    limit: 1000,
    withAudit: true,
  });
});

describe('nodes', () => {
  test('shows updates, failed checks first, and the effects of a loss', async () => {
    const ui = await openClusterPage('#/nodes');
    await ui.waitForText('3 security updates');
    await ui.expectNoDefects();
    await ui.navigate('#/nodes/node2/doctor');
    await ui.waitForText('Enable NTP.');
    expect((await ui.textsOf('.alert-title'))[0]).toBe('clock: node1 is 40 s ahead');
    await ui.click('Run again');
    await expect
      .poll(() => ui.requests.Doctor, { timeout: 30_000 })
      .toEqual([{ node: 'node2' }, { node: 'node2' }]);
    await ui.navigate('#/nodes/node2/if-lost');
    await ui.waitForText('Consul keeps its majority.');
    expect(await ui.textsOf('tbody .badge')).toEqual(['Stays down', 'Fails over']);
    await ui.click('Cordon');
    await ui.submit('covey node cordon node2');
    expect(ui.requests.Cordon).toEqual([{ node: 'node2', cordon: 'cordoned' }]);
  });

  test('removes a lost node only if it is empty and its name is typed', async () => {
    const ui = await openClusterPage('#/nodes/node2/apps', ({ nodes }) => {
      Object.assign(nodes[1] ?? {}, { state: 'failed' });
      Object.assign(nodes[2] ?? {}, { state: 'failed', masters: 0, slaves: 0 });
    });
    await ui.click('Remove');
    await ui.waitForText('This node still has 2 apps and 1 replica.');
    expect(await ui.canSubmit()).toBe(false);
    await ui.navigate('#/nodes/node3/apps');
    await ui.byRole('heading', 'node3').wait();
    await ui.click('Remove');
    expect(await ui.canSubmit()).toBe(false);
    await ui.fill('Type node3 to confirm', 'node3');
    await ui.submit('covey node remove node3');
    expect(ui.requests.RemoveNode).toEqual([{ node: 'node3' }]);
  });
});

describe('access', () => {
  test('editing or blocking a tenant preserves their other limits', async () => {
    const ui = await openClusterPage('#/access/users/agency');
    await ui.click('Edit');
    await ui.fill('Memory', 'lots');
    expect(await ui.canSubmit()).toBe(false);
    await ui.expectNoDefects();
    await ui.fill('Memory', '8G');
    await ui.submit('covey user set agency --role tenant --memory 8G');
    await ui.click('Block');
    await ui.submit('covey user block agency');
    const { name, role, limits } = FAKE_TENANT;
    expect(ui.requests.SetUser).toEqual([
      {
        user: {
          name,
          role,
          generation: 7,
          blocked: false,
          limits: { ...limits, memoryBytes: 8 * 1024 ** 3 },
        },
      },
      { user: { name, role, generation: 7, blocked: true, limits } },
    ]);
  });

  test('shows a new token once, and revokes a token after confirmation', async () => {
    const ui = await openClusterPage('#/access/tokens');
    await ui.click('Create a token');
    await ui.fill('Description', 'CI');
    await ui.select('User', 'agency');
    await ui.submit('covey user token add agency --note CI --for 30d');
    await ui.waitForText('the-new-token');
    await ui.click('Close');
    await ui.click('Revoke 3f2a90c1d477');
    await ui.submit('covey user token remove 3f2a90c1d477');
    expect(await ui.page.content()).not.toContain('the-new-token');
    expect(ui.requests).toMatchObject({
      MakeToken: [{ user: 'agency', note: 'CI', seconds: 30 * 86_400 }],
      RemoveToken: [{ id: '3f2a90c1d477' }],
    });
  });

  test('adds a site user with valid sites only', async () => {
    const ui = await openClusterPage('#/access');
    await ui.click('Add a user');
    await ui.fill('Name', 'ben');
    await ui.select('Role', 'site-user');
    expect(await ui.canSubmit()).toBe(false);
    await ui.fill('Allowed sites', 'wiki.example.com:8443');
    expect(await ui.canSubmit()).toBe(false);
    await ui.fill('Allowed sites', 'wiki.example.com example.com/photos');
    await ui.fill('Email address', 'ben@example.com');
    await ui.expectNoDefects();
    await ui.submit(
      'covey user add ben --role site-user --site wiki.example.com --site example.com/photos --email ben@example.com',
    );
    const sites = ['wiki.example.com', 'example.com/photos'];
    expect(ui.requests.SetUser).toMatchObject([
      { user: { role: 'site-user', sites, email: 'ben@example.com' } },
    ]);
  });

  test('creates a deploy token that may add host access, and marks such tokens', async () => {
    const [deployApp = ''] = FAKE_TENANT.apps;
    const token = { id: 'aaaaaaaaaaaa', user: 'alice', deployApp };
    const ui = await openClusterPage('#/access/tokens', ({ responses }) => {
      responses.Tokens = () => ({ tokens: [token, { ...token, id: 'bbbbbbbbbbbb', restricted: true }] });
      responses.MakeToken = () => ({ token, text: 'the-new-token', notices: ['It can become root.'] });
    });
    await ui.waitForText('May add host access');
    expect((await ui.page.content()).split('May add host access')).toHaveLength(2);
    await ui.expectNoDefects();
    await ui.click('Create a token');
    await ui.fill('Description', 'CI');
    await ui.select('User', 'alice');
    await ui.select('Permissions', deployApp);
    await ui.page.locator('dialog input[type=checkbox]').click();
    await ui.submit(
      `covey user token add alice --deploy ${deployApp} --allow-host-access --note CI --for 30d`,
    );
    await ui.waitForText('It can become root.');
    expect(ui.requests.MakeToken).toMatchObject([{ deployApp, allowHostAccess: true }]);
  });

  test('a tenant sees their usage, and makes no call that is reserved for staff', async () => {
    const ui = await openClusterPage('#/access/sso', ({ responses }) => {
      responses.WhoAmI = () => FAKE_TENANT;
    });
    await ui.waitForText('3.5 GiB of 4 GiB');
    expect(['Users', 'Tokens', 'Config'].filter((method) => method in ui.requests)).toEqual([]);
  });
});

describe('settings', () => {
  test('stores dependent settings in one call, omits secrets from commands, and resets a value', async () => {
    const ui = await openClusterPage('#/settings');
    await ui.waitForText('Overridden by /etc/covey/covey.yml on node1, node2');
    await ui.expectNoDefects();
    await ui.click('Reset baseDomain');
    await ui.submit('covey cluster config remove baseDomain');
    await ui.click('Replace registry.ghcr.io');
    await ui.fill('User', 'anna');
    await ui.fill('Password or token', 'pw');
    await ui.submit('covey cluster config set registry.ghcr.io --user anna');
    await ui.byRole('searchbox', 'Filter settings').fill('issuer');
    await ui.click('Edit login.issuer');
    await ui.fill('Identity provider', 'https://id.test');
    await ui.fill('Client secret', 'pw');
    await ui.submit('covey cluster config set login.issuer=https://id.test login.secret');
    expect(ui.requests.SetConfig).toEqual([
      { unset: ['baseDomain'] },
      { set: { 'registry.ghcr.io': 'anna:pw' } },
      { set: { 'login.issuer': 'https://id.test', 'login.secret': 'pw' } },
    ]);
  });

  test('shows a failed test message and a rejected change in their dialogs', async () => {
    const ui = await openClusterPage('#/settings/notifications', ({ responses }) => {
      responses.SetConfig = () => {
        throw new CoveyError('refused', 'Consul has no leader.');
      };
    });
    await ui.click('Send a test message');
    await ui.click('Send');
    await ui.waitForText('The receiver responded with 404.');
    expect(ui.requests.TestNotification).toEqual([{ node: 'node1' }]);
    await ui.click('Cancel');
    await ui.click('Remove webhooks.chat');
    await ui.click('Remove');
    await ui.page.locator('dialog ::-p-text(Consul has no leader.)').wait();
  });
});

test('a viewer gets no button that changes a node, an account or a setting', async () => {
  const ui = await openClusterPage('#/nodes', ({ responses }) => {
    responses.WhoAmI = () => ({ name: 'vera', role: 'viewer', limits: null });
  });
  for (const [hash, text, buttons] of [
    ['#/nodes', 'Reachable nodes', []],
    ['#/nodes/node2/apps', 'Replica on', []],
    ['#/access', 'Permissions', []],
    ['#/settings', 'Base domain', ['Refresh']],
    ['#/settings/notifications', 'Receivers', ['Refresh']],
    ['#/settings/dns', '192.0.2.100', []],
  ] as const) {
    await ui.navigate(hash);
    await ui.waitForText(text);
    expect(await ui.textsOf('main .button'), hash).toEqual(buttons);
  }
  expect(ui.errors).toEqual([]);
});
