import { expect, test } from 'vitest';
import { madeUpOperation } from '../../support/made-up-desk.ts';
import { barriers, opened, useBrowser } from './browser.ts';

useBrowser();

test('a node is drained from its column, once it was seen what goes where', async () => {
  const begun: object[] = [];
  const { page, named, says, errors } = await opened({
    run: (method, request) => {
      begun.push({ method, request });
      return madeUpOperation(method, request, async () => undefined);
    },
  });
  await named('button', 'Drain node2').click();
  await says('move wiki_main.41111 from node2, replica on node2');
  expect(await barriers(page)).toEqual([]);
  await says('covey drain node2 --same-commit');
  expect(begun).toEqual([]);
  await page.locator('dialog .choice input').click();
  await says('covey drain node2 --same-commit --replicas');
  await page.locator('dialog button[type=submit]').click();
  await page.locator('dialog .steps li').wait();
  await page.locator('dialog button[type=submit]').click();
  await says('done in');
  expect(begun).toMatchObject([{ method: 'Drain', request: { node: 'node2', replicas: true } }]);
  expect(errors).toEqual([]);
});
