import { expect, test } from 'vitest';
import { fakeOperation } from '../../support/fake-cluster.ts';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

test('drains a node from the node list only after showing the plan', async () => {
  const calls: object[] = [];
  const { page, byRole, waitForText, navigate, errors } = await openUi({
    run: (method, request) => {
      calls.push({ method, request });
      return fakeOperation(method, request, async () => undefined);
    },
  });
  await waitForText('node2');
  await navigate('#/nodes');
  await byRole('button', 'Actions for node2').click();
  await byRole('button', 'Drain').click();
  await waitForText('move wiki_main.41111 from node2, replica on node2');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await waitForText('covey node drain node2 --same-commit');
  expect(calls).toEqual([]);
  await page.locator('dialog .choice input').click();
  await waitForText('covey node drain node2 --same-commit --replicas');
  await page.locator('dialog .steps li').wait();
  await page.locator('dialog button[type=submit]').click();
  await expect
    .poll(() => calls, { timeout: 30_000 })
    .toMatchObject([{ method: 'Drain', request: { node: 'node2', replicas: true } }]);
  expect(errors).toEqual([]);
});

test('uncordons a drained node from its page', async () => {
  const { page, responses, byRole, waitForText, navigate } = await openUi({
    prepare: ({ nodes }) => Object.assign(nodes[1] ?? {}, { cordon: 'drained' }),
  });
  const requests: object[] = [];
  responses.Cordon = (request) => {
    requests.push(request);
    return {};
  };
  await waitForText('node2');
  await navigate('#/nodes/node2/apps');
  await byRole('button', 'Uncordon').click();
  await waitForText('covey node uncordon node2');
  await page.locator('dialog button[type=submit]').click();
  await expect.poll(() => requests, { timeout: 30_000 }).toEqual([{ node: 'node2', cordon: 'none' }]);
});
