import { expect, test } from 'vitest';
import { fakeOperation } from '../../support/fake-cluster.ts';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

test('drains a node from its column only after showing the plan', async () => {
  const calls: object[] = [];
  const { page, byRole, waitForText, errors } = await openUi({
    run: (method, request) => {
      calls.push({ method, request });
      return fakeOperation(method, request, async () => undefined);
    },
  });
  await byRole('button', 'Drain node2').click();
  await waitForText('move wiki_main.41111 from node2, replica on node2');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await waitForText('covey drain node2 --same-commit');
  expect(calls).toEqual([]);
  await page.locator('dialog .choice input').click();
  await waitForText('covey drain node2 --same-commit --replicas');
  await page.locator('dialog button[type=submit]').click();
  await page.locator('dialog .steps li').wait();
  await page.locator('dialog button[type=submit]').click();
  await waitForText('done in');
  expect(calls).toMatchObject([{ method: 'Drain', request: { node: 'node2', replicas: true } }]);
  expect(errors).toEqual([]);
});

test('uncordons a drained node from its column', async () => {
  const { page, nodes, responses, byRole, waitForText } = await openUi();
  const requests: object[] = [];
  responses.Cordon = (request) => {
    requests.push(request);
    return {};
  };
  await waitForText('node2');
  Object.assign(nodes[1] ?? {}, { cordon: 'drained' });
  await page.reload();
  await byRole('button', 'Uncordon node2').click();
  await waitForText('covey uncordon node2');
  await page.locator('dialog button[type=submit]').click();
  await expect.poll(() => requests).toEqual([{ node: 'node2', cordon: 'none' }]);
});
