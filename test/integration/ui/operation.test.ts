import { expect, test } from 'vitest';
import { fakeOperation } from '../../support/fake-cluster.ts';
import { expectTexts, findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

const APP = 'shop_main.41111';
const STEP_STATES = '.steps .visually-hidden';

test('the URL of a deploy shows its steps and output while it runs and after it has finished', async () => {
  const resume = Promise.withResolvers<void>();
  const until = (title: string) => (title === 'stop' ? resume.promise : Promise.resolve());
  const { page, navigate, waitForText, errors, history } = await openUi({
    follow: () => fakeOperation('Deploy', { app: APP }, until),
  });
  await navigate(`#/operation/${APP}/id-1`);
  await waitForText('Stop on node1');
  await expectTexts(page, STEP_STATES).toEqual(['done', 'done', 'done', 'running', '', '']);
  await expectTexts(page, '.code-block').toEqual(['fetch…\nbuild…\nlet requests wait…\nstop…']);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  const [last] = history;
  if (last) history.push({ ...last, id: 'id-1', ended: Date.now(), begun: Date.now() - 42_000 });
  resume.resolve();
  await waitForText('Done in 42 s');
  await page.reload();
  await expectTexts(page, STEP_STATES).toEqual(Array(6).fill('done'));
  expect(errors).toEqual([]);
});

test('a failed deploy shows its cause even if its steps are no longer available', async () => {
  const { page, navigate, waitForText, byRole } = await openUi();
  await navigate('#/app/mail_stable.41111/deployments');
  await expectTexts(page, 'table .badge').toEqual(['Current', 'Failed', 'Replaced', 'Replaced']);
  await byRole('link', 'Details').click();
  await waitForText('The steps of this operation are not available');
  await expectTexts(page, '[role=alert]').toEqual(['The healthcheck of web fails since 60 s']);
});

test('a deployment shows its changed settings, and its changed code as text', async () => {
  const { page, navigate, byRole, errors } = await openUi();
  await navigate(`#/app/${APP}/deployments`);
  await byRole('link', 'Add gift cards').click();
  await expectTexts(page, '.file-patch summary').toEqual(['cart.html +1 −1']);
  await expectTexts(page, '.file-patch div[data-tone=ok]').toEqual(['+<h1>Gift cards</h1>']);
  await expectTexts(page, 'tbody tr').toEqual(['Variable GIFT_KEYAdded ']);
  expect(errors).toEqual([]);
});

test('a deploy can be cancelled on its page, and an upgrade of covey offers a reload', async () => {
  const cancelled = (signal: AbortSignal) =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  const { page, navigate, waitForText, byRole, errors } = await openUi({
    run: (method, request, signal) => fakeOperation(method, request, () => cancelled(signal)),
  });
  await navigate(`#/app/${APP}`);
  await byRole('button', 'Deploy').click();
  await page.locator('dialog details').wait();
  await page.locator('dialog [type=submit]:not([aria-disabled])').click();
  await waitForText('Deploy in progress');
  await page.evaluate("document.querySelector('meta[name=version]').content = 'of last week'");
  await byRole('button', 'Cancel and undo').click();
  await waitForText('covey was upgraded after this page was loaded.');
  await Promise.all([page.waitForNavigation(), byRole('button', 'Reload').click()]);
  await expectTexts(page, '.alert-title').toEqual(['The operation was cancelled.']);
  expect(errors).toEqual([]);
});
