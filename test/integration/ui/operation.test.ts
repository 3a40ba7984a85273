import { expect, test } from 'vitest';
import { fakeOperation } from '../../support/fake-cluster.ts';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

const APP = 'shop_main.41111';
const steps = '.whole .steps li';

test('the URL of a deploy shows its steps while it runs and after it has finished', async () => {
  const resume = Promise.withResolvers<void>();
  const until = (title: string) => (title === 'stop' ? resume.promise : Promise.resolve());
  const { page, navigate, waitForText, errors, history } = await openUi({
    follow: () => fakeOperation('Deploy', { app: APP }, until),
  });
  await navigate(`#/operation/${APP}/id-1`);
  await waitForText('stop on node1');
  const states = () =>
    page.$$eval(steps, (all) => all.map((each) => (each as unknown as { className: string }).className));
  expect(await states()).toEqual(['done', 'done', 'done', 'running', '', '']);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  const [last] = history;
  if (last) history.push({ ...last, id: 'id-1', ended: Date.now(), begun: Date.now() - 42_000 });
  resume.resolve();
  await expect.poll(states).toEqual(Array(6).fill('done'));
  await page.reload();
  await waitForText('deploy done after 42 s');
  await expect.poll(states).toEqual(Array(6).fill('done'));
  expect(errors).toEqual([]);
});

test('shows the outcome from the history if the steps are no longer available', async () => {
  const { page, navigate, waitForText } = await openUi();
  await navigate('#/history');
  await page.locator('.history .sick span a ::-p-text(deploy)').click();
  await waitForText('The steps of this operation are no longer available.');
  await waitForText('The healthcheck of web fails since 60 s');
});

test('offers a reload if covey was upgraded after the page was loaded', async () => {
  const { page, waitForText, byRole, errors } = await openUi({
    run: (method, request) => fakeOperation(method, request, async () => undefined),
  });
  await waitForText('All is well.');
  expect(await page.$('.notices')).toBeNull();
  await page.evaluate("document.querySelector('meta[name=version]').content = 'of last week'");
  await byRole('button', 'Drain node2').click(); // Start an operation to trigger a live update.
  await page.locator('dialog .steps li').wait();
  await page.locator('dialog button[type=submit]').click();
  await waitForText('covey was upgraded after this page was loaded.');
  await Promise.all([page.waitForNavigation(), byRole('button', 'Reload').click()]);
  await waitForText('All is well.');
  expect(await page.$('.notices')).toBeNull();
  expect(errors).toEqual([]);
});
