import { expect, test } from 'vitest';
import { planEntrancesMessageOf } from '../../../src/app/entrances/messages.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { condition, entrance } from '../../support/entrance.ts';
import { expectTexts, findAccessibilityViolations, useBrowser } from './browser.ts';
import { openPage } from './configuration-pages.ts';

useBrowser();

const app = 'shop_main.41111';
const HOST = 'www.shop.example.com';
const office = condition({ method: 'addresses', from: ['office'] });
const closedPort = entrance({ kind: 'port', name: '5432', service: 'db', port: 5432, clients: 'nobody' });
const entrances = [
  entrance({ name: HOST, conditions: [office] }),
  entrance({ kind: 'path', name: `${HOST}/admin`, conditions: [condition({ from: ['vpn'] }), office] }),
  entrance({ kind: 'path', name: `${HOST}/hooks` }),
  closedPort,
  entrance({ kind: 'link', name: 'reports', service: 'db', port: 5432, clients: 'apps' }),
  entrance({ kind: 'network', name: 'cluster_default', port: 0, clients: 'apps' }),
];
const rule = { from: [], port: 0, requiresBoth: false, exception: false };
const protections = [
  { ...rule, site: '*', method: 'addresses', from: ['office'] },
  { ...rule, site: '*/admin', method: 'password', from: ['vpn'] },
  { ...rule, site: `${HOST}/hooks`, method: 'public', exception: true },
];

async function openDomains() {
  const ui = await openPage(`#/app/${app}/domains`, undefined, ({ apps, responses }) => {
    Object.assign(apps.find(({ name }) => name === app) ?? {}, { protections });
    const { Settings: settings } = responses;
    responses.Settings = (request) => {
      const reply = Object(settings?.(request));
      return { ...reply, routes: { ...reply.routes, entrances } };
    };
  });
  return {
    ...ui,
    choose: (role: string, name: string) => ui.byRole(role, name).click(),
    expectChecked: () => expectTexts(ui.page, 'dialog .choice:has(:checked)'),
  };
}

test('lists every entrance with who is admitted, and publishes a closed port', async () => {
  const { page, click, submit, sent, responses, errors } = await openDomains();
  await expectTexts(page, 'main tbody td:nth-child(2)').toEqual([
    'only office',
    'office and (vpn or password)',
    'anyone',
    'closed',
    'app reports',
    'containers on cluster_default',
  ]);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  const change = { before: [closedPort], after: [{ ...closedPort, clients: 'anyone' as const }] };
  responses.Plan = () => ({ plan: { steps: [], entrances: planEntrancesMessageOf(change) } });
  await click('Actions for 5432');
  await click('Open port 5432');
  await expectTexts(page, 'dialog .entrances li').toEqual([
    'Changed5432Published port · db:5432closed → anyone',
  ]);
  await submit('Apply and deploy');
  expect(sent.Up).toEqual({ app, publish: [5432], requestId: expect.any(String) });
  expect(errors).toEqual([]);
});

test('opens an entrance only if its own choice is ticked for this request', async () => {
  const { page, fill, click, choose, expectChecked, submit, shows, sent, responses } = await openDomains();
  responses.Plan = (request) => {
    const refused = ['8080', 'new.example.com'].filter((name) => !Object(request.up).open?.includes(name));
    if (refused.length === 0) return { plan: { steps: [] } };
    throw new CoveyError('refused', `This would open ${refused.join(' and ')}.`, {
      reason: 'access-widened',
      subjects: refused,
    });
  };
  await click('Add a domain');
  await fill('Domain', 'new.example.co');
  await choose('checkbox', 'Open 8080 on purpose');
  await shows('This would open new.example.com.');
  await fill('Domain', 'new.example.com');
  await shows('This would open 8080 and new.example.com.');
  await expectChecked().toEqual([]);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await click('Show the plan');
  await choose('checkbox', 'Open 8080 on purpose');
  await shows('This would open new.example.com.');
  expect(sent.Up).toBeUndefined();
  await choose('checkbox', 'Open new.example.com on purpose');
  await shows('0 steps');
  await shows('--open 8080 --open new.example.com');
  await submit('Apply and deploy');
  expect(sent.Up).toMatchObject({ addDomains: ['new.example.com'], open: ['8080', 'new.example.com'] });
});

test('a password for one domain adds to the allowlist of all sites, which the dialog shows', async () => {
  const { page, click, choose, submit, sent } = await openDomains();
  await click(`Actions for ${HOST}`);
  await click('Protect');
  await expectTexts(page, 'dialog .alert p').toEqual([
    'These wider rules also apply.',
    'All sites: only office',
  ]);
  await choose('radio', 'A generated password');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await submit('Protect');
  expect(sent.Protect).toMatchObject({ site: HOST, access: 'password', exception: false, replace: false });
});

test('editing the addresses of a rule retains its password, and errors leave the form open', async () => {
  const { page, fill, click, choose, expectChecked, submit, shows, sent, responses, failNextOperation } =
    await openDomains();
  responses.Plan = (request) => {
    if (Object(request.protect).from.includes('vnp'))
      throw new CoveyError('invalid', 'There is no list vnp.');
    return { plan: { steps: [] } };
  };
  await click('Edit the rule for /admin on all sites');
  await expectChecked().toEqual([
    'The current password',
    'These addresses need no login, and all other clients do',
  ]);
  await fill('Addresses', 'vnp');
  await shows('There is no list vnp.');
  await fill('Addresses', 'vpn, 192.0.2.7');
  await choose('radio', 'Clients need one of the addresses and the login');
  await shows('0 steps');
  failNextOperation();
  await click('Save');
  await expectTexts(page, 'dialog [role=alert]').toEqual(['web has exited.']);
  expect(await (await page.$('dialog [role=alert]'))?.isIntersectingViewport()).toBe(true);
  await submit('Save');
  expect(sent.Protect).toMatchObject({
    site: '*/admin',
    access: 'unchanged',
    password: '',
    from: ['vpn', '192.0.2.7'],
    requiresBoth: true,
    exception: false,
    replace: true,
  });
});

test('makes a path public on all hosts, and removes a public path', async () => {
  const { fill, click, choose, submit, shows, sent } = await openDomains();
  await click('Protect a site');
  await fill('Site', '/WebHook/');
  await choose('radio', 'Nothing. It is public, for example for webhooks.');
  await shows('These wider rules do not apply here.');
  await submit('Save');
  expect(sent.Protect).toMatchObject({ site: '*/WebHook', access: 'public', exception: true });
  await click(`Remove the rule for ${HOST}/hooks`);
  await submit('Remove the rule');
  expect(sent.Protect).toMatchObject({ site: `${HOST}/hooks`, access: 'inherit' });
});

test('a new app is deployed only after its refused entrance is opened on purpose', async () => {
  const { page, byRole, fill, click, shows, sent } = await openPage(
    '#/new/compose',
    undefined,
    ({ responses }) => {
      const { Plan: plan } = responses;
      responses.Plan = (request) => {
        if (Object(request.up).open) return Object(plan?.(request));
        throw new CoveyError('refused', 'Refused.', { reason: 'access-widened', subjects: ['5432'] });
      };
    },
  );
  await fill('Compose file', 'services: { web: { image: photos } }');
  await shows('Refused.');
  expect(await page.$('main .primary:enabled')).toBeNull();
  await byRole('checkbox', 'Open 5432 on purpose').click();
  await expectTexts(page, 'main .entrances li').toEqual(['5432Published port · db:5432anyone']);
  await click('Deploy');
  await expect.poll(() => sent.Up).toMatchObject({ app: 'photos', open: ['5432'] });
});
