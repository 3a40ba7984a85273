// Takes the screenshots of the manual in a lab with sample apps: `npm run pictures`.
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { aptInstall } from '../../lab/host/apt.ts';
import * as lab from '../../lab/lab.ts';
import { root } from '../../lab/settings.ts';
import { setup } from '../e2e/setup.ts';
import { eventually, must } from '../e2e/support.ts';
import { createUserToken, openWebUi, type WebUi } from '../e2e/web-ui.ts';
import { launchChromium } from '../support/chromium.ts';
import { createSampleCluster } from './sample-cluster.ts';

const COMPOSE = `name: photos
services:
  web:
    image: example/photos:3
    ports: ["8080:8080"]
    environment:
      DATABASE_URL: postgres://photos:\${DB_PASSWORD}@db
    volumes: ["./uploads:/srv/uploads"]
  db:
    image: postgres:17
    environment:
      POSTGRES_USER: photos
      POSTGRES_PASSWORD: \${DB_PASSWORD}
    volumes: ["db:/var/lib/postgresql/data"]
volumes:
  db:
`;

async function takePictures({
  page,
  open,
  byRole,
  fill,
  waitForText,
  waitUntilLoaded,
}: WebUi): Promise<void> {
  const save = async (name: string, readySelector: string, theme = 'light') => {
    await page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: theme }]);
    await page.setViewport({ width: 1360, height: 760 });
    await page.waitForSelector(readySelector);
    await waitUntilLoaded();
    await page.setViewport({
      width: 1360,
      height: Number(await page.evaluate('document.body.scrollHeight')),
    });
    await page.mouse.move(0, 0);
    await waitUntilLoaded();
    await page.screenshot({ path: join(root, 'docs/pictures', `${name}.png`) });
  };
  await save('overview', '.app-traffic');
  await open('app/shop');
  await waitForText('Add gift cards');
  // The CPU usage of a service appears with its second sample.
  await page.waitForFunction(
    "document.querySelector('table[aria-label=Services]').textContent.includes('%')",
  );
  await save('app', '.chart canvas', 'dark');
  await byRole('link', 'Add gift cards').click();
  await save('deployment', '.file-patch');
  await open('app/shop/logs');
  await waitForText('/checkout');
  await save('logs', '.full-height', 'dark');
  await open('nodes/node1');
  await save('node', '.chart canvas');
  await open('new/compose');
  await fill('Compose file', COMPOSE);
  await fill('Domain', 'photos.office.lab');
  await waitForText('--generate DB_PASSWORD');
  await save('new-app', 'main .primary:enabled:not([aria-disabled])');
}

await aptInstall(['fonts-inter', 'fonts-jetbrains-mono']);
await setup();
await using cleanup = new AsyncDisposableStack();
cleanup.use(await createSampleCluster());
const token = await createUserToken('admin', '--role', 'admin');
cleanup.defer(async () => void (await must('node1', 'covey', 'user', 'remove', 'admin')));
// All nodes share this machine, and would still show the load of the deploys.
await eventually(
  async () => loadavg()[0] ?? 0,
  (load) => load < 0.7 * availableParallelism(),
  10 * 60_000,
);
const ui = await openWebUi(cleanup.use(await launchChromium()), `https://${await lab.address('node1')}:7700`);
await ui.signIn(token);
await takePictures(ui);
