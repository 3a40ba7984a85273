import { expect, test } from 'vitest';
import { madeUpOperation } from '../../support/made-up-desk.ts';
import { barriers, opened, useBrowser } from './browser.ts';

useBrowser();

const APP = 'shop_main.41111';
const steps = '.whole .steps li';

test('a deploy has an address that shows its steps to others, as they go and once it has ended', async () => {
  const goOn = Promise.withResolvers<void>();
  const until = (title: string) => (title === 'stop' ? goOn.promise : Promise.resolve());
  const { page, go, says, errors, history } = await opened({
    follow: () => madeUpOperation('Deploy', { app: APP }, until),
  });
  await go(`#/operation/${APP}/id-1`);
  await says('stop on node1');
  const states = () =>
    page.$$eval(steps, (all) => all.map((each) => (each as unknown as { className: string }).className));
  expect(await states()).toEqual(['done', 'done', 'done', 'running', '', '']);
  expect(await barriers(page)).toEqual([]);
  const [last] = history;
  if (last) history.push({ ...last, id: 'id-1', ended: Date.now(), begun: Date.now() - 42_000 });
  goOn.resolve();
  await expect.poll(states).toEqual(Array(6).fill('done'));
  await page.reload();
  await says('deploy done after 42 s');
  await expect.poll(states).toEqual(Array(6).fill('done'));
  expect(errors).toEqual([]);
});

test('where nobody knows the steps any more, the history says how it ended', async () => {
  const { page, go, says } = await opened();
  await go('#/history');
  await page.locator('.history .sick span a ::-p-text(deploy)').click();
  await says('The steps of this operation are no longer available.');
  await says('The healthcheck of web fails since 60 s');
});

test('a page that was open before an upgrade says so', async () => {
  const { page, says, named, errors } = await opened({
    run: (method, request) => madeUpOperation(method, request, async () => undefined),
  });
  await says('All is well.');
  expect(await page.$('.notices')).toBeNull();
  await page.evaluate("document.querySelector('meta[name=version]').content = 'of last week'");
  await named('button', 'Drain node2').click(); // the stream has something to tell
  await page.locator('dialog .steps li').wait();
  await page.locator('dialog button[type=submit]').click();
  await says('covey was upgraded after this page was loaded.');
  await Promise.all([page.waitForNavigation(), named('button', 'Reload').click()]);
  await says('All is well.');
  expect(await page.$('.notices')).toBeNull();
  expect(errors).toEqual([]);
});
