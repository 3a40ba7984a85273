import { expect, test } from 'vitest';
import { findAccessibilityViolations, useBrowser } from './browser.ts';
import { openPage } from './configuration-pages.ts';

useBrowser();

const app = 'shop_main.41111';

test("an app's pages show its last failover test, and start and schedule one", async () => {
  const result = {
    app,
    everyMs: 43_200_000,
    when: Date.now(),
    node: 'node2',
    tookMs: 6_000,
    found: '',
    error: '',
    comparison: 'equal',
  };
  const { page, navigate, shows, click, fill, submit, sent, errors } = await openPage(
    `#/app/${app}`,
    undefined,
    ({ responses }) => {
      const { Status } = responses;
      responses.Status = async (...args) => ({ ...(await Status?.(...args)), failoverTests: [result] });
      responses.ScheduleFailoverTest = () => result;
    },
  );
  await shows('Failover tested');
  await navigate(`#/app/${app}/settings`);
  await shows('on node2, up in 6');
  await shows('The replica equals the master');
  result.error = 'Container <b>web</b> exited.';
  await click('Schedule failover tests');
  await page.waitForSelector('dialog[open] input');
  expect(await page.evaluate("document.querySelector('dialog[open] input').placeholder")).toBe(
    'Unchanged: 12 h',
  );
  await fill('Time between two tests', '1d');
  await submit('Save');
  await shows('Container <b>web</b> exited.');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await click('Test the failover');
  await submit('Start the test');
  expect(sent).toMatchObject({ ScheduleFailoverTest: { app, every: '1d' }, TestFailover: { app } });
  expect(errors).toEqual([]);
});
