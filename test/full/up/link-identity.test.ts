// A client keeps its notes in a linked store, whose name another app takes over. The tests run in order.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { covey, must, record, requestVia, rootCertificate } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

const [CLIENT, STORE, RENAMED] = ['idclient', 'idstore', 'idstoreold'];
const HOST = 'idclient.lab';
const WAIT = { timeout: 90_000, interval: 500 };

let laptop: Laptop;

async function deployApp(app: string, web: object, ...flags: string[]): Promise<void> {
  const compose = {
    services: { web: { build: '.', volumes: ['data:/data'], ...web } },
    volumes: { data: {} },
  };
  await laptop.write(app, { 'compose.yaml': JSON.stringify(compose) }, NOTES_TEMPLATE);
  await laptop.covey(app, 'up', '--name', app, '--no-replica', '--yes', ...flags);
}

const deployStore = () => deployApp(STORE, {}, '--master', 'node2');
const link = () => laptop.covey('', 'app', 'link', CLIENT, STORE, 'web:8000', '--wait');
const removeApps = () => Promise.all([CLIENT, STORE, RENAMED].map(removeApp));

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApps();
  const client = { environment: { STORE: `web.${STORE}.internal:8000` } };
  await Promise.all([
    deployStore(),
    deployApp(CLIENT, client, '--master', 'node1', '--domain', `${HOST}=web:8000`),
  ]);
  await link();
  await fetchPage('node3', HOST, '/notes');
  await postForm(HOST, '/notes', 'own');
});
afterAll(() => removeApps().finally(() => laptop.remove()));

it("the client's master adds the identity of the target to a link of 0.5.0", async () => {
  const stored = (await record(CLIENT)) as { links: object[]; revision: number };
  const links = stored.links.map((each) => ({ ...each, origin: undefined }));
  await must(
    'node1',
    'consul',
    'kv',
    'put',
    `app/${CLIENT}`,
    JSON.stringify({ ...stored, links, revision: stored.revision + 1 }),
  );
  const origin = (await record(STORE))?.created_at;
  await expect.poll(async () => (await record(CLIENT))?.links, WAIT).toMatchObject([{ origin }]);
});

it('a link follows its renamed target, and not a new app with the old name', async () => {
  await laptop.covey('', 'app', 'rename', STORE, RENAMED, '--yes', '--wait');
  await deployStore();
  expect(await fetchPage('node3', HOST, '/notes')).toBe('text=own\n');
});

it('a link is broken once its target is destroyed, until it is made again', async () => {
  await removeApp(RENAMED);
  await expect
    .poll(async () => (await covey('node1', 'status')).stdout, WAIT)
    .toMatch(/its\s+target\s+no\s+longer\s+exists/);
  const request = { host: HOST, path: '/notes', ca: await rootCertificate('node3') };
  expect((await requestVia('node3', request)).status).not.toBe(200);
  await link();
  expect(await fetchPage('node3', HOST, '/notes')).toBe('');
});
