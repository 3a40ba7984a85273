import { expect, test } from 'vitest';
import { commitOfComposeFile } from '../../../src/workflows/compose-source.ts';
import { findAccessibilityViolations, useBrowser } from './browser.ts';
import { openPage } from './configuration-pages.ts';

useBrowser();

const app = 'shop_main.41111';
const COMPOSE = 'services: { web: { image: photos, command: $DB_PASSWORD $TITLE } }';

test('creates an app from a pasted file, and keeps the form if the deploy fails', async () => {
  const { page, fill, click, shows, sent, navigate, failNextOperation, errors } =
    await openPage('#/new/compose');
  await fill('Compose file', 'a: [');
  await shows('not valid YAML');
  await fill('Domain', 'p.example.com');
  await fill('Compose file', COMPOSE);
  await shows('Enter or generate a value for TITLE.');
  expect(await page.$('main .primary:enabled')).toBeNull();
  await page.locator('main dd input[type=checkbox]').click();
  await fill('Value of TITLE', 'été');
  await shows('DNS points to this cluster');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  failNextOperation();
  await click('Deploy');
  await page.waitForFunction('location.hash.startsWith("#/operation/photos/")');
  expect(sent.Up).toMatchObject({
    app: 'photos',
    createOnly: true,
    unpublish: [5432],
    source: { compose: COMPOSE },
    addDomains: ['p.example.com'],
    master: 'node3',
    slave: 'node1',
    variables: {
      generate: ['DB_PASSWORD'],
      set: [{ name: 'TITLE', value: Buffer.from('été').toString('base64') }],
    },
  });
  await navigate('#/new/compose');
  await shows(
    'covey up --name photos --domain p.example.com --unpublish 5432 --generate DB_PASSWORD --env TITLE',
  );
  expect(errors).toEqual([]);
});

test("lists a new app's differences from Docker Compose", async () => {
  const { page, fill, shows } = await openPage('#/new/compose');
  await fill('Compose file', COMPOSE);
  await page.locator('summary::-p-text(Differences from Docker Compose: 1)').click();
  await shows('Logs are rotated. Set logging.');
  expect(await findAccessibilityViolations(page)).toEqual([]);
});

test('does not deploy a pasted file that mounts another file', async () => {
  const { page, fill, shows, responses } = await openPage('#/new/compose');
  responses.Plan = () => ({ plan: { warningDetails: [{ reason: 'path-missing', subject: './Caddyfile' }] } });
  await fill('Compose file', 'services: {}');
  await shows('./Caddyfile is mounted, but only the compose file is uploaded.');
  expect(await page.$('main .primary:enabled')).toBeNull();
});

test('plans a git URL on request, and hides its token in the command', async () => {
  const { fill, click, shows, sent } = await openPage('#/new/git');
  await fill('Repository URL', 'https://tok@g.example/My_App.git');
  await click('Analyze');
  await shows('photos:3');
  await shows("covey up 'https://***@g.example/My_App.git' --name my-app");
  expect(sent.Plan).toMatchObject({ up: { source: { branch: '' }, listProblems: true } });
});

test('applies several edits of variables in one operation, and keeps them if it fails', async () => {
  const { page, fill, click, submit, shows, sent, failNextOperation } = await openPage(
    `#/app/${app}/variables`,
  );
  await click('Remove tls-key');
  await fill('Type tls-key to confirm', 'tls-key');
  await submit('Remove the secret');
  expect(sent.RemoveSecret).toEqual({ app, name: 'tls-key', force: true });
  await click('Remove LOG_LEVEL');
  await click('Paste a .env file');
  await fill('Content of the .env file', 'KEY=hunter2');
  await submit('Add to the changes');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  failNextOperation();
  await click('Apply the changes');
  await shows(`covey env set ${app} KEY && covey env remove ${app} LOG_LEVEL`);
  expect(await page.content()).not.toContain('hunter2');
  await submit('Apply and deploy');
  await shows('web has exited.');
  await click('Apply the changes');
  await submit('Apply and deploy');
  expect(sent.Up).toMatchObject({
    app,
    variables: { set: [{ name: 'KEY', value: btoa('hunter2') }], unset: ['LOG_LEVEL'] },
  });
  await page.waitForSelector('main .alert', { hidden: true });
});

test('adds a variable for one service', async () => {
  const { page, fill, click, submit, shows, sent } = await openPage(
    `#/app/${app}/variables`,
    undefined,
    ({ apps }) =>
      void Object.assign(apps.find(({ name }) => name === app) ?? {}, { services: ['db', 'web'] }),
  );
  await click('Add a variable');
  await fill('Name', 'LOG_LEVEL');
  await shows('This name exists.');
  await page.select('dialog select', 'web');
  await shows(`covey env set ${app} web:LOG_LEVEL`);
  expect(await page.content()).not.toContain('This name exists.');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await click('Generate');
  await submit('Add to the changes');
  await click('Apply the changes');
  await submit('Apply and deploy');
  expect(sent.Up).toMatchObject({ variables: { set: [], generate: ['web:LOG_LEVEL'], unset: [] } });
});

test('shows the state of each domain, and changes domains and their protection', async () => {
  const { page, click, submit, shows, sent } = await openPage(`#/app/${app}/domains`);
  for (const text of ['web:8080', 'No DNS record', 'Example CA', 'Retry the order']) await shows(text);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await click('Protect a site');
  await submit('Protect');
  await click('Actions for www.shop.example.com');
  await click('Remove the domain');
  await submit('Remove the domain');
  expect(sent).toMatchObject({
    Protect: { app, site: '*', access: 'sign-in' },
    Up: { app, removeDomains: ['www.shop.example.com'] },
  });
});

test('restricts the sites and a port to addresses', async () => {
  const { page, fill, click, submit, sent } = await openPage(`#/app/${app}/domains`);
  await click('Protect a site');
  await page
    .locator('dialog input[type=radio]::-p-aria(One of the addresses below. All other clients are rejected.)')
    .click();
  await fill('Addresses', 'office, 10.0.0.0/8');
  await submit('Protect');
  expect(sent.Protect).toMatchObject({ app, site: '*', access: 'addresses', from: ['office', '10.0.0.0/8'] });
  await click('Actions for 5432');
  await click('Protect port 5432');
  await fill('Addresses', 'office');
  await submit('Protect');
  expect(sent.Protect).toMatchObject({ app, site: '5432', access: 'addresses', from: ['office'] });
});

test('adds an address list to the cluster settings', async () => {
  const { fill, click, submit, sent } = await openPage(
    '#/settings/general/address',
    undefined,
    ({ responses }) => {
      responses.Config = () => ({ settings: [], nodes: [] });
      responses.SetConfig = responses.Config;
    },
  );
  await click('Add an address list');
  await fill('Name', 'office');
  await fill('Addresses', '192.0.2.0/24');
  await submit('Save');
  expect(sent.SetConfig).toEqual({ set: { 'addresses.office': '192.0.2.0/24' } });
});

test('a viewer checks a domain, and sees the failed step with its fix', async () => {
  const { page, click, shows, sent } = await openPage(`#/app/${app}/domains`, { role: 'viewer' });
  await click('Actions for www.shop.example.com');
  expect(await page.content()).not.toContain('Remove the domain');
  await click('Check the domain');
  for (const text of ['DNS: www.shop.example.com has no DNS record.', 'Add an A record.']) await shows(text);
  expect(sent.CheckDomain).toEqual({ host: 'www.shop.example.com' });
  expect(await findAccessibilityViolations(page)).toEqual([]);
});

test('offers to edit the compose file only if it is the whole upload', async () => {
  const { page, fill, click, submit, shows, sent, responses, navigate } = await openPage('#/new/import');
  const { commit } = commitOfComposeFile({
    file: 'compose.yml',
    compose: 'services:\n  web:\n    image: nginx:1\n',
  });
  responses.Settings = (request) => ({
    hasSettings: true,
    source: { upload: request.app === app ? commit : 'other' },
  });
  await navigate('#/app/blog_main.41111/settings');
  await shows('Deployed: covey.compose.yml');
  expect(await page.content()).not.toContain('Edit the compose file');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await navigate(`#/app/${app}/settings`);
  await click('Edit the compose file');
  await fill('Compose file', 'services: {}');
  await submit('Deploy');
  expect(sent.Up).toMatchObject({ app, source: { file: 'compose.yml', compose: 'services: {}' } });
});

test('shows the warnings of a change of the source before it deploys', async () => {
  const { fill, click, submit, shows, sent, responses } = await openPage(`#/app/${app}/settings`);
  responses.Plan = () => ({
    plan: { warningDetails: [{ message: 'The volume data is removed.' }], steps: [] },
  });
  await click('Change the source');
  await fill('Branch or tag', 'next');
  await click('Show the plan');
  await shows('The volume data is removed.');
  expect(sent.ChangeSource).toBeUndefined();
  await submit('Deploy');
  expect(sent.ChangeSource).toMatchObject({ app, repo: '', branch: 'next' });
});

test('a viewer gets only actions that change nothing, and requests no secrets', async () => {
  const { page, shows, sent, navigate } = await openPage('#/new/compose', { role: 'viewer' });
  await shows('Your role cannot create apps.');
  for (const [tab, text] of Object.entries({
    variables: 'LOG_LEVEL',
    domains: 'Example CA',
    settings: 'The replica starts',
  })) {
    await navigate(`#/app/${app}/${tab}`);
    await shows(text);
    // The button that opens a menu is not an action, but the menu's items are.
    const buttons = await page.$$eval('main button:not([popovertarget])', (all) =>
      all.map((each) => each.textContent),
    );
    const checks = { variables: [], domains: ['Check the domain'], settings: ['Check for updates'] };
    expect([...new Set(buttons)]).toEqual(checks[tab]);
  }
  expect(sent.Secrets).toBeUndefined();
});

test('a tenant with a quota confirms the name before the upload, and sees only allowed nodes', async () => {
  const limits = { apps: 9, nodes: ['node1', 'node3'], domains: [], repositories: [] };
  const { page, fill, click, shows, sent } = await openPage('#/new/compose', { role: 'tenant', limits });
  await fill('Compose file', COMPOSE);
  await shows('covey up --name photos');
  expect(sent.Plan).toBeUndefined();
  await click('Analyze');
  await shows('photos:3');
  expect(await page.$('option[value=node2]')).toBeNull();
});

test('changes any setting that the peer describes', async () => {
  const row = {
    key: 'backup',
    value: '{every: 1d}',
    items: ['{every: 1d}'],
    example: '{}',
    isChangeable: true,
    deploys: true,
  };
  const { page, fill, click, shows, sent, submit, errors } = await openPage(
    `#/app/${app}/settings`,
    undefined,
    ({ responses }) => {
      responses.Describe = () => ({ apps: [{ app, rows: [row] }] });
    },
  );
  await shows('{every: 1d}');
  await click('Edit backup');
  await fill('Value', 'every: 6h');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await submit('Save');
  expect(sent.Up).toMatchObject({ app, settings: 'backup:\n  every: 6h' });
  expect(errors).toEqual([]);
});
