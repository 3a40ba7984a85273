import { expect, test } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createWarning, warningFields } from '../../../src/lib/warnings.ts';
import { openUi, useBrowser } from './browser.ts';

useBrowser();

const APP = 'shop_main.41111';

const local = (volume: string) =>
  createWarning('data-not-replicated', { volume, message: `${volume} stays.`, fix: 'Replicate it.' });

test('the plan dialog shows each warning and fix once, and an error keeps its output block', async () => {
  const message = 'web exited with 3.\n    no such table\nEverything is as it was.';
  const { page, navigate, waitForText, errors, responses } = await openUi({
    run: async function* () {
      yield* [];
      throw new CoveyError('failed', message);
    },
  });
  responses.Plan = () => ({
    ...warningFields([local('a')]),
    plan: { app: APP, operation: 'rollback', steps: [], ...warningFields([local('a'), local('b')]) },
  });
  await navigate(`#/app/${APP}`);
  await page.locator('.states ::-p-text(Roll back)').click();
  await waitForText('Replicate it.');
  const shown = await page.evaluate(
    `[...document.querySelectorAll('dialog [role=status] p')].map((each) => each.textContent)`,
  );
  expect(shown).toEqual(['a stays.', 'b stays.', 'Replicate it.']);
  await page.locator('dialog button[type=submit]').click();
  await waitForText('no such table');
  expect(await page.evaluate(`document.querySelector('.trouble p').innerText`)).toBe(message);
  expect(errors).toEqual([]);
});
