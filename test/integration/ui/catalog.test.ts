import { expect, test } from 'vitest';
import { convertTemplate, readerTemplate } from '../../support/templates.ts';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

test('the install form warns that edits to a mounted file with a password are lost', async () => {
  const template = {
    ...convertTemplate(readerTemplate()),
    entry: { catalog: 'lab', name: 'reader', title: 'Reader', description: '', license: 'MIT', website: '' },
    source: { name: 'lab', url: 'https://git.lab/catalog.git', commit: 'a'.repeat(40), error: '' },
  };
  const { page, navigate, waitForText, errors } = await openUi({
    prepare: ({ responses }) => {
      responses.Template = () => template;
      responses.BaseDomain = () => ({ domain: '' });
    },
  });
  await navigate('#/new/catalog/lab/reader');
  await waitForText('License of the template');
  expect(
    await page.$$eval('main .alert', (alerts) => alerts.map(({ textContent }) => textContent)),
  ).toContainEqual(expect.stringMatching(/the edits are lost.*web:\/etc\/login\.txt/));
  expect(await findAccessibilityViolations(page)).toEqual([]);
  expect(errors).toEqual([]);
});
