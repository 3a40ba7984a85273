import { expect, test } from 'vitest';
import { condition, entrance } from '../../support/entrance.ts';
import { convertTemplate, readerTemplate } from '../../support/templates.ts';
import { expectTexts, findAccessibilityViolations, openUi, useBrowser } from './browser.ts';
import { openPage } from './configuration-pages.ts';

useBrowser();

const template = {
  ...convertTemplate(readerTemplate()),
  entry: { catalog: 'lab', name: 'reader', title: 'Reader', description: '', license: 'MIT', website: '' },
  source: { name: 'lab', url: 'https://git.lab/catalog.git', commit: 'a'.repeat(40), error: '' },
};

test('the install form is accessible', async () => {
  const { page, navigate, waitForText, errors } = await openUi({
    prepare: ({ responses }) => {
      responses.Template = () => template;
      responses.BaseDomain = () => ({ domain: '' });
    },
  });
  await navigate('#/new/catalog/lab/reader');
  await waitForText('License of the template');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  expect(errors).toEqual([]);
});

test.each([
  ['private by default', [], { protect: ['*'] }, 'sign-in'],
  [
    'public on request',
    ['Keep the app private until I have set it up'],
    { protect: [], open: ['*'] },
    'anyone',
  ],
])('an app from the gallery is %s', async (_, unchecked, access, admitted) => {
  const { page, byRole, fill, click, shows, sent } = await openPage(
    '#/new/catalog/lab/reader',
    undefined,
    ({ responses }) => {
      responses.Template = () => template;
      const { Plan: plan } = responses;
      responses.Plan = (request) => {
        const conditions = Object(request.up).open?.includes('*') ? [] : [condition({ method: 'sign-in' })];
        const entrances = { after: [entrance({ name: 'feeds.example.com', conditions })], changes: [] };
        return { plan: { ...Object(plan?.(request)).plan, entrances } };
      };
    },
  );
  await fill('Domain', 'feeds.example.com');
  await click('Review');
  await shows('--domain feeds.example.com');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  for (const label of unchecked) await byRole('checkbox', label).click();
  await expectTexts(page, '.entrances li > :last-child').toEqual([admitted]);
  await click('Install');
  await shows('Address and login');
  expect(sent.Up).toMatchObject({ app: 'reader', ...access });
});
