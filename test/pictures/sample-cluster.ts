import { setTimeout as pause } from 'node:timers/promises';
import { publishDirectory } from '../../lab/git-server.ts';
import { requestSite } from '../../lab/http-client.ts';
import * as lab from '../../lab/lab.ts';
import { configureSftpStore } from '../e2e/sftp-store.ts';
import { covey, must, rootCertificate } from '../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../e2e/up/laptop.ts';

/** The sample apps, with their average requests per second and their placement. */
const APPS = [
  { name: 'shop', rate: 6, placement: ['--master', 'node2', '--replica', 'node1'] },
  { name: 'wiki', rate: 1.5, placement: ['--master', 'node1', '--replica', 'node3'] },
  { name: 'blog', rate: 2, placement: ['--master', 'node3', '--replica', 'node2'] },
  { name: 'files', rate: 1, placement: ['--master', 'node2', '--replica', 'node3'] },
  { name: 'crm', rate: 0.5, placement: ['--master', 'node2', '--no-replica'] },
];
const PATHS = ['/', '/products/42', '/cart', '/search?q=lamp', '/checkout', '/products/7', '/favicon.ico'];

/** The traffic stops after this time, even if the caller is stuck. */
const MAX_TRAFFIC_MS = 60 * 60_000;

const hostOf = (app: string) => `${app}.office.lab`;
const run = (...args: string[]) => must('node3', 'covey', ...args);

/**
 * Fills the lab with apps that have traffic, backups and a history. Disposing of the result removes
 * them.
 */
export async function createSampleCluster(): Promise<AsyncDisposable> {
  await using cleanup = new AsyncDisposableStack();
  const laptop = cleanup.adopt(await createLaptop(), ({ remove }) => remove());
  cleanup.use(await configureSftpStore(laptop.pathOf('')));
  for (const [index, { name, rate, placement }] of APPS.entries()) {
    cleanup.defer(() => removeApp(name));
    const url = await commit(laptop, name, 'Add the compose file', 'currency = EUR\nrounding = down\n');
    const variables = ['--generate', 'SECRET_KEY', '--env', 'SMTP_HOST=mail.office.lab'];
    await run('up', url, '--domain', hostOf(name), ...variables, ...placement, '--yes');
    cleanup.use(await startTraffic(hostOf(name), rate, index));
  }
  await addHistory(laptop);
  return cleanup.move();
}

/** Commits an app with the given settings file, and returns the URL of its repository. */
async function commit(laptop: Laptop, app: string, message: string, settings: string): Promise<string> {
  await laptop.write(app, { 'settings.conf': settings }, 'test/pictures/app');
  const { http } = await publishDirectory(laptop.pathOf(app), app, 'main', message);
  return http;
}

async function addHistory(laptop: Laptop): Promise<void> {
  const url = await commit(laptop, 'shop', 'Fix tax rounding', 'currency = EUR\nrounding = nearest\n');
  const deploy = ['up', url, '--yes', '--wait'];
  await run(...deploy);
  for (const { name } of APPS) await run('backup', 'create', name);
  await run('move', 'shop', '--to', 'node1', '--same-commit', '--wait');
  for (const name of ['shop', 'wiki']) await run('backup', 'verify', name);
  await commit(laptop, 'shop', 'Enable gift cards', 'currency = EUR\nrounding = nearest\ngift cards\n');
  const { exitCode } = await covey('node3', ...deploy);
  if (exitCode === 0) throw new Error('The deploy with an invalid settings file succeeded.');
  await commit(laptop, 'shop', 'Add gift cards', 'currency = EUR\nrounding = nearest\ngift_cards = on\n');
  await run(...deploy, '--domain', `www.${hostOf('shop')}`);
}

/** Sends requests to a site at a rate that rises and falls. */
async function startTraffic(host: string, rate: number, phase: number): Promise<AsyncDisposable> {
  const [via, ca] = [await lab.address('node3'), await rootCertificate('node3')];
  let deadline = Date.now() + MAX_TRAFFIC_MS;
  const send = async () => {
    for (let count = 0; Date.now() < deadline; count += 1) {
      const currentRate = rate * (1 + Math.sin(Date.now() / 50_000 + 2 * phase) / 2);
      const request = requestSite({ via, host, ca, path: PATHS[count % PATHS.length] ?? '/' });
      // A request fails until the site has its certificate, which does not matter for a picture.
      await Promise.allSettled([request, pause(1_000 / currentRate)]);
    }
  };
  const sending = send();
  return {
    [Symbol.asyncDispose]: () => {
      deadline = 0;
      return sending;
    },
  };
}
