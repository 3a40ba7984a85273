import { expect, test } from 'vitest';
import { barriers, opened, useBrowser } from './browser.ts';

useBrowser();

const APP = 'shop_main.41111';

test('an app goes back to a backup, which the store is asked for only then', async () => {
  const wanted: object[] = [];
  const { page, go, says, named, errors, told } = await opened({
    run: async function* (method, request) {
      wanted.push({ method, request });
      yield { outcome: { app: APP } };
    },
  });
  const at = Date.UTC(2026, 2, 1, 9);
  let asked = 0;
  told.Backups = ({ app }) => {
    asked += 1;
    const backup = { app, id: 'i', at, node: 'node2', bytes: 3 * 1024 ** 3, volumes: ['data'] };
    return { backups: [backup], proofs: [{ app, at, error: 'its database is gone' }] };
  };
  await go(`#/app/${APP}`);
  await says('Timeline');
  expect(asked).toBe(0);
  await named('checkbox', 'Show backups').click();
  await says('3 GB');
  await says('The test restore of the newest backup failed: its database is gone');
  await says('passed a test restore.');
  expect(await barriers(page)).toEqual([]);
  await page.locator('button[aria-label^="Restore the backup of"]').click();
  await says('Restores the volumes to their state as of');
  await says(`covey restore ${APP} --from-backup --at 2026-03-01T09:00:00.000Z`);
  await named('button', 'Restore data').click();
  await expect
    .poll(() => wanted)
    .toEqual([
      {
        method: 'Restore',
        request: expect.objectContaining({ app: APP, fromBackup: true, at: '2026-03-01T09:00:00.000Z' }),
      },
    ]);
  expect(errors).toEqual([]);
});

test('the time line leads back to a release, and says what went wrong and who did what', async () => {
  const { page, go, says, errors, history } = await opened();
  const failed = { outcome: 'failed', errorMessage: 'The build of web fails', by: 'carol' };
  const [last] = history;
  if (last) history.push({ ...last, ...failed, id: 'failed', ended: Date.now(), begun: Date.now() - 9_000 });
  await go(`#/app/${APP}`);
  await says('The build of web fails');
  const first = await page.$eval(
    '.states li',
    (each) => (each as unknown as { textContent: string }).textContent,
  );
  expect(first).toContain('deploy failed after 9 sThe build of web failscarol');
  await page.locator('.states ::-p-text(Roll back)').click();
  await says(`covey rollback ${APP} --to shop_main.41111-r1`);
  expect(errors).toEqual([]);
});

test('what git has stands beside what runs, and is read only once somebody wants to see it', async () => {
  const { page, go, says, named, errors, told } = await opened();
  await go(`#/app/${APP}`);
  await page.locator('summary ::-p-text(Compare the file in git with the deployed file)').click();
  await says('In git: compose.yml');
  await says('image: nginx:1');
  await says('covey-kept/shop:0ff1ce');
  expect(await barriers(page)).toEqual([]);
  told.WhoAmI = () => ({ name: 'agency', role: 'tenant', limits: null });
  await page.reload(); // a tenant may not see it
  await named('button', 'Deploy').wait();
  expect(await page.$('::-p-text(Compare the file in git with the deployed file)')).toBeNull();
  expect(errors).toEqual([]);
});

test('an app takes the data of another one, which is chosen', async () => {
  const wanted: object[] = [];
  const { page, go, says, named, errors } = await opened({
    run: async function* (method, request) {
      wanted.push({ method, request });
      yield { outcome: { app: APP } };
    },
  });
  await go(`#/app/${APP}`);
  await named('button', 'Copy data from another app').click();
  await page.select('dialog select', 'blog_main.41111');
  await says(`covey migrate blog_main.41111 ${APP}`);
  await page.locator('dialog details').wait(); // the plan comes by itself
  expect(await barriers(page)).toEqual([]);
  await page.locator('dialog button[type="submit"]::-p-text(Copy data from another app)').click();
  const request = { source: { name: 'blog_main.41111' }, target: { name: APP } };
  await expect.poll(() => wanted).toEqual([{ method: 'Migrate', request: expect.objectContaining(request) }]);
  expect(errors).toEqual([]);
});

test('an app is told to follow its branch', async () => {
  const { page, go, says, named, errors, told } = await opened();
  const asked: object[] = [];
  told.Follow = (request) => {
    asked.push(request);
    return {};
  };
  await go(`#/app/${APP}`);
  await named('button', 'Enable automatic deploys').click();
  await says('Commits pushed to main will be deployed automatically.');
  expect(await barriers(page)).toEqual([]);
  await named('button', 'Enable').click();
  await expect.poll(() => asked).toEqual([{ app: APP, off: false }]);
  expect(errors).toEqual([]);
});
