import { expect, test } from 'vitest';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

const APP = 'shop_main.41111';

test('queries the backup store only when backups are shown, and restores an app from a backup', async () => {
  const calls: object[] = [];
  const { page, navigate, waitForText, byRole, errors, responses } = await openUi({
    run: async function* (method, request) {
      calls.push({ method, request });
      yield { outcome: { app: APP } };
    },
  });
  const at = Date.UTC(2026, 2, 1, 9);
  let backupQueries = 0;
  responses.Backups = ({ app }) => {
    backupQueries += 1;
    const backup = { app, id: 'i', at, node: 'node2', bytes: 3 * 1024 ** 3, volumes: ['data'] };
    return { backups: [backup], proofs: [{ app, at, error: 'its database is gone' }] };
  };
  await navigate(`#/app/${APP}`);
  await waitForText('Timeline');
  expect(backupQueries).toBe(0);
  await byRole('checkbox', 'Show backups').click();
  await waitForText('3 GB');
  await waitForText('The test restore of the newest backup failed: its database is gone');
  await waitForText('passed a test restore.');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await page.locator('button[aria-label^="Restore the backup of"]').click();
  await waitForText('Restores the volumes to their state as of');
  await waitForText(`covey restore ${APP} --from-backup --at 2026-03-01T09:00:00.000Z`);
  await byRole('button', 'Restore data').click();
  await expect
    .poll(() => calls)
    .toEqual([
      {
        method: 'Restore',
        request: expect.objectContaining({ app: APP, fromBackup: true, at: '2026-03-01T09:00:00.000Z' }),
      },
    ]);
  expect(errors).toEqual([]);
});

test('the timeline shows the error and the caller of a failed deploy, and offers a rollback', async () => {
  const { page, navigate, waitForText, errors, history } = await openUi();
  const failed = { outcome: 'failed', errorMessage: 'The build of web fails', by: 'carol' };
  const [last] = history;
  if (last) history.push({ ...last, ...failed, id: 'failed', ended: Date.now(), begun: Date.now() - 9_000 });
  await navigate(`#/app/${APP}`);
  await waitForText('The build of web fails');
  const first = await page.$eval(
    '.states li',
    (each) => (each as unknown as { textContent: string }).textContent,
  );
  expect(first).toContain('deploy failed after 9 sThe build of web failscarol');
  await page.locator('.states ::-p-text(Roll back)').click();
  await waitForText(`covey rollback ${APP} --to shop_main.41111-r1`);
  expect(errors).toEqual([]);
});

test('shows the compose file from git next to the deployed one on request, except to a tenant', async () => {
  const { page, navigate, waitForText, byRole, errors, responses } = await openUi();
  await navigate(`#/app/${APP}`);
  await page.locator('summary ::-p-text(Compare the file in git with the deployed file)').click();
  await waitForText('In git: compose.yml');
  await waitForText('image: nginx:1');
  await waitForText('covey-kept/shop:0ff1ce');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  responses.WhoAmI = () => ({ name: 'agency', role: 'tenant', limits: null });
  await page.reload(); // A tenant may not see the files.
  await byRole('button', 'Deploy').wait();
  expect(await page.$('::-p-text(Compare the file in git with the deployed file)')).toBeNull();
  expect(errors).toEqual([]);
});

test('copies the data of the selected source app', async () => {
  const calls: object[] = [];
  const { page, navigate, waitForText, byRole, errors } = await openUi({
    run: async function* (method, request) {
      calls.push({ method, request });
      yield { outcome: { app: APP } };
    },
  });
  await navigate(`#/app/${APP}`);
  await byRole('button', 'Copy data from another app').click();
  await page.select('dialog select', 'blog_main.41111');
  await waitForText(`covey migrate blog_main.41111 ${APP}`);
  await page.locator('dialog details').wait(); // The plan loads automatically.
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await page.locator('dialog button[type="submit"]::-p-text(Copy data from another app)').click();
  const request = { source: { name: 'blog_main.41111' }, target: { name: APP } };
  await expect.poll(() => calls).toEqual([{ method: 'Migrate', request: expect.objectContaining(request) }]);
  expect(errors).toEqual([]);
});

test('enables automatic deploys for an app', async () => {
  const { page, navigate, waitForText, byRole, errors, responses } = await openUi();
  const requests: object[] = [];
  responses.Follow = (request) => {
    requests.push(request);
    return {};
  };
  await navigate(`#/app/${APP}`);
  await byRole('button', 'Enable automatic deploys').click();
  await waitForText('Commits pushed to main will be deployed automatically.');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await byRole('button', 'Enable').click();
  await expect.poll(() => requests).toEqual([{ app: APP, off: false }]);
  expect(errors).toEqual([]);
});
