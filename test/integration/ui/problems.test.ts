import { expect, test } from 'vitest';
import { statusProblem } from '../../../src/cluster/status-reasons.ts';
import { problemText } from '../../../src/lib/problem.ts';
import { expectTexts, findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

const problem = (reason: string, app: string, message: string, fix = '') => ({
  severity: 'error',
  kind: '',
  node: '',
  volume: '',
  subject: '',
  since: 0,
  reason,
  app,
  message,
  fix,
});

test('the start page shows when a problem started and when it was resolved', async () => {
  const { page, responses, waitForText, errors } = await openUi();
  const status = responses.Status?.({});
  const day = 24 * 60 * 60_000;
  const today = new Date().setHours(0, 1, 0, 0);
  const late = problem(
    'replica-late',
    'shop_main.41111',
    'The replica of shop_main.41111 is late.',
    'Run `df`.',
  );
  const down = problem('node-down', '', 'node3 is down.');
  const resolved = problem('consul-unreachable', '', 'Consul is unreachable.', 'Start it.');
  responses.Status = () => ({
    ...status,
    problems: [late, down].map(problemText),
    details: [late, down],
    times: [
      { problem: late, since: today, until: 0, orEarlier: false },
      { problem: down, since: today, until: 0, orEarlier: true },
      { problem: resolved, since: today - 9 * day, until: today, orEarlier: false },
    ].map((time) => ({ ...time, text: problemText(time.problem) })),
  });
  await page.reload();
  await waitForText('since 00:01 or earlier');
  await expectTexts(page, '[aria-label=Problems] li').toEqual([
    `${late.message} since 00:01Run df.`,
    'node3 is down. since 00:01 or earlier',
  ]);
  await page.locator('.notices summary').click();
  await expectTexts(page, '.notices li').toEqual(['Consul is unreachable. resolved at 00:01 after 9 days']);
  await page.locator('[aria-label=Problems] code').wait();
  await page.locator('[aria-label=Problems] a').wait();
  expect(await findAccessibilityViolations(page)).toEqual([]);
  expect(errors).toEqual([]);
});

test('shows a button next to each problem that has a remedy', async () => {
  const { page, responses, byRole, waitForText, errors } = await openUi();
  const status = responses.Status?.({});
  const details = [
    problem('backup-late', 'mail_stable.41111', 'The backup is late.'),
    problem('container-failing', 'shop_main.41111', 'web is unhealthy.'),
    problem('from-a-newer-peer', 'shop_main.41111', 'Something else is wrong.'),
  ];
  responses.Status = () => ({ ...status, problems: details.map(problemText), details });
  await page.reload();
  await byRole('button', 'Redeploy: shop_main').click();
  await waitForText('covey app deploy https://git.example.com/shop.git main --same-commit');
  await byRole('button', 'Cancel').click();
  await byRole('button', 'Back up now: mail_stable').click();
  await waitForText('covey backup create mail_stable.41111');
  await byRole('button', 'Back up now').wait(); // A backup needs no plan.
  expect(await page.$$eval('[aria-label=Problems] button', ({ length }) => length)).toBe(2);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  expect(errors).toEqual([]);
});

test('an exposed site, a lost role, missing firewall rules and unprotected writes show their remedies', async () => {
  const { page, responses, errors } = await openUi();
  const status = responses.Status?.({});
  const app = 'shop_main.41111';
  const details = (
    [
      ['site-exposed', app, `covey domain protect ${app} a.example.com`],
      ['automation-denied', app, `covey app follow on ${app}`],
      ['unprotected-writes', app, `covey volume add ${app} ./app.sqlite`],
      ['check-warning', '', 'iptables -I INPUT -i cvt-+ -j REJECT'],
    ] as const
  ).map(([reason, name, command]) => ({
    command,
    ...statusProblem(reason, { app: name, node: 'node1', message: reason, fix: `Run \`${command}\`.` }),
  }));
  const texts = details.map(problemText);
  responses.Status = () => ({ ...status, problems: texts.slice(0, -1), notices: texts.slice(-1), details });
  await page.reload();
  await page.locator('.notices summary').click();
  await expectTexts(page, 'li .alert code').toEqual(details.map(({ command }) => command));
  expect(await page.$$eval('li .alert a.button', (all) => all.map((each) => each.hash))).toEqual([
    `#/app/${app}/domains`,
    `#/app/${app}/settings`,
    '#/nodes/node1',
  ]);
  expect(errors).toEqual([]);
});

test('if the status cannot be fetched, the overview shows only the error, and Activity still works', async () => {
  const { page, byRole, waitForText } = await openUi({
    prepare: ({ responses }) => {
      responses.Status = () => Promise.reject(new Error('Consul is starting.'));
    },
  });
  await byRole('link', 'Activity').wait();
  await expectTexts(page, 'main > *').toEqual([expect.stringContaining('Consul is starting.')]);
  await byRole('link', 'Activity').click();
  await waitForText('The healthcheck of web fails');
});
