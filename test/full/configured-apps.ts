// Two linked apps from `covey up` that have every per-app setting between them.
import { expect } from 'vitest';
import { must, record, requestVia, rootCertificate, runOn } from '../e2e/support.ts';
import { fetchPage, postForm, removeApp } from '../e2e/up/laptop.ts';
import { notesImageFiles, projectOnNode } from './formats/project.ts';

export const CONFIGURED_APPS = ['shop', 'store'];
const HOST = 'shop.up.lab';

const SHOP_FILE = `services:
  web:
    build: .
    ports: ["80:8000", "18101:8001", "18102:8002"]
    environment: {STORE: "web.store.internal:8000", ROUND: "\${ROUND}"}
    secrets: [key]
    volumes: ["./site:/site", "scratch:/scratch"]
  worker: &idle {image: "debian:trixie-slim", command: [sleep, infinity], stop_signal: SIGKILL}
  reports: {<<: *idle, profiles: [reports]}
volumes: {scratch: {}}
secrets: {key: {external: true}}
x-covey:
  backup: {every: 2d}
  cron: {tidy: {schedule: "0 4 1 1 *", service: web, command: "true"}}
`;
const STORE_FILE = 'services: {web: {build: ., volumes: ["data:/data"]}}\nvolumes: {data: {}}\n';

const cli = (...args: string[]) => must('node2', 'covey', ...args);
const inShop = (script: string) => cli('exec', 'shop', 'web', '--', 'sh', '-ec', script);

async function enter(input: string, ...args: string[]): Promise<void> {
  const { exitCode, stderr } = await runOn('node2', ['covey', ...args], { input });
  expect(exitCode, stderr).toBe(0);
}

export async function deployConfiguredApps(): Promise<void> {
  const [shop, store] = [projectOnNode('shop'), projectOnNode('draft')];
  const placement = ['--master', 'node1', '--replica', 'node2', '--yes'];
  await store.writeProject({ 'compose.yaml': STORE_FILE, ...(await notesImageFiles()) });
  await store.up(...placement, '--no-failover');
  await cli('app', 'rename', 'draft', 'store', '--wait');
  await cli('app', 'update', 'store', '--schedule', '30 3 1 1 *', '--zone', 'UTC', '--min-age', '3d');
  await cli('cluster', 'config', 'set', 'addresses.office', '192.0.2.0/24');
  await enter('sesame', 'secret', 'set', 'covey://apps/shop', 'key', '--branch', 'covey-up');
  const files = { 'site/index.php': 'code\n', 'site/state.txt': 'seed\n', 'site/build/app.js': '' };
  await shop.writeProject({ 'compose.yaml': SHOP_FILE, ...files, ...(await notesImageFiles()) });
  await shop.up(
    ...placement,
    ...['--domain', `${HOST}=web:8000`, '--env', 'ROUND=7', '--profile', 'reports', '--unpublish', '18101'],
    ...['--data', './site/state.txt', '--release-path', './site/build', '--cache', 'scratch'],
    ...['--start-first', 'reports'],
  );
  for (const command of [
    'app link shop store web:8000',
    'domain protect shop /admin --sign-in',
    'domain protect shop 18102 --from office',
    'failover on shop --after 1m --max-age 5m',
    'failover durable shop strict --except /search',
    'stop shop worker',
  ])
    await cli(...command.split(' '), '--wait');
  await cli('failover', 'test', 'shop', '--every', '7d');
  await fetchPage('node3', HOST, '/notes');
  await postForm(HOST, '/notes', 'ordered');
  await inShop('echo written >>/site/state.txt; echo logged >/site/audit.log');
}

/** The fields of a record that describe its deploy, its past and its nodes. All others are settings. */
const NOT_SETTINGS = [
  ...['deploy_id', 'previous_deploy_id', 'deploy_date', 'revision', 'created_at', 'accepted_warnings'],
  ...['master', 'slave', 'ip', 'routes'],
];

export async function readSettings(): Promise<object> {
  const settingsOf = async (app: string) => ({
    record: Object.fromEntries(
      Object.entries((await record(app)) ?? {}).filter(
        ([field, value]) => value !== null && !NOT_SETTINGS.includes(field),
      ),
    ),
    testIntervalMs: /"everyMs": *"?(\d+)/.exec(await cli('failover', 'show', app, '--json'))?.[1],
  });
  return { shop: await settingsOf('shop'), store: await settingsOf('store') };
}

export async function expectConfiguredAppsWork(): Promise<void> {
  expect(await fetchPage('node3', HOST, '/notes')).toContain('text=ordered');
  await postForm(HOST, '/notes', 'again');
  expect(await fetchPage('node1', HOST, '/round')).toContain('7');
  expect(await inShop('cat /site/state.txt /site/audit.log /run/secrets/key')).toBe(
    'seed\nwritten\nlogged\nsesame',
  );
  const ca = await rootCertificate('node1');
  expect((await requestVia('node1', { host: HOST, path: '/admin', ca })).status).toBe(401);
}

export async function removeConfiguredApps(): Promise<void> {
  for (const app of [...CONFIGURED_APPS, 'draft']) await removeApp(app);
  await runOn('node2', ['covey', 'cluster', 'config', 'remove', 'addresses.office']);
}
