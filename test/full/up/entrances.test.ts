// The tests run in order, on one app. The machine that runs them is a stranger to it.
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { must, NODES, record, requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { sendTcp } from '../../integration/proxy/direct-client.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'gated';
const HOST = 'gated.lab';
const [WEB_PORT, DATABASE_PORT, SECOND_PORT] = [7201, 7202, 7203];
const ELSEWHERE = '192.0.2.0/24';
const WAIT = { timeout: 60_000, interval: 500 };

const { covey, attempt, write } = useProject(APP);
let ca: string;

/** The service `db` serves HTTP on the port of PostgreSQL. */
const compose = (...ports: number[]) => `services:
  web:
    build: .
    restart: unless-stopped
    ports: ["${WEB_PORT}:8000"]
    volumes: ["data:/data"]
  db:
    build: .
    restart: unless-stopped
    entrypoint: [sh, -c, "sed s/8000/5432/ /srv/server.pl > /tmp/db.pl && exec perl /tmp/db.pl"]
    ports: [${ports.map((port) => `"${port}:5432"`)}]
volumes:
  data:
`;

/** Returns the nodes through which a stranger gets a response from the port. */
async function nodesWithOpen(port: number): Promise<string[]> {
  const replies = await Promise.all(
    NODES.map(async (node) => sendTcp(await lab.address(node), port, 'GET /release HTTP/1.0\r\n\r\n')),
  );
  return NODES.filter((_, index) => replies[index] !== '');
}

const statusOf = (host: string, path = '/release') =>
  requestVia('node3', { host, path, ca }).then(({ status }) => status, String);

beforeAll(async () => {
  await write({ 'compose.yaml': compose(DATABASE_PORT) }, NOTES_TEMPLATE);
  ca = await rootCertificate('node1');
});

it("leaves a database's port closed until it is published", async () => {
  const warning = `Port ${DATABASE_PORT} of service db stays closed`;
  const domain = ['--domain', `${HOST}=web:8000`];
  const [checked, deployed] = [
    await attempt('check', ...domain),
    await attempt('up', ...ON_NODES, '--no-failover', ...domain),
  ];
  expect(await nodesWithOpen(DATABASE_PORT)).toEqual([]);
  for (const { all } of [checked, deployed]) expect(all).toContain(warning);
  await covey('up', '--publish', `${DATABASE_PORT}`, '--yes');
  await expect.poll(() => nodesWithOpen(DATABASE_PORT), WAIT).toEqual([...NODES]);
});

it('keeps a port closed in a rollback, unless the rollback opens it', async () => {
  const target = String((await record(APP))?.deploy_id);
  await covey('up', '--unpublish', `${DATABASE_PORT}`, '--yes');
  await covey('rollback', APP, '--code-only', '--yes');
  expect(await nodesWithOpen(DATABASE_PORT)).toEqual([]);
  await covey('rollback', APP, '--to', target, '--code-only', '--open', `${DATABASE_PORT}`, '--yes');
  await expect.poll(() => nodesWithOpen(DATABASE_PORT), WAIT).toEqual([...NODES]);
});

it("applies a port's allowlist to a second number of the container's port", async () => {
  await covey('domain', 'protect', APP, `${DATABASE_PORT}`, '--from', ELSEWHERE);
  await write({ 'compose.yaml': compose(DATABASE_PORT, SECOND_PORT) });
  await covey('up', '--yes');
  expect(await nodesWithOpen(SECOND_PORT)).toEqual([]);
  await covey('domain', 'unprotect', APP, `${DATABASE_PORT}`);
  await expect.poll(() => nodesWithOpen(SECOND_PORT), WAIT).toEqual([...NODES]);
});

it('applies the rule for a path to a new host of the service', async () => {
  await covey('domain', 'protect', APP, `${HOST}/admin`, '--from', ELSEWHERE);
  await covey('domain', 'add', APP, `www.${HOST}=web:8000`, '--yes');
  await expect.poll(() => statusOf(`www.${HOST}`), WAIT).toBe(200);
  expect(await statusOf(`www.${HOST}`, '/admin')).toBe(403);
  await covey('domain', 'remove', APP, `www.${HOST}`, '--yes');
});

it("requires the app's allowlist in a preview, besides the sign-in", async () => {
  await covey('domain', 'protect', APP, '--from', ELSEWHERE);
  await covey('app', 'preview', APP, '.');
  const { apps } = JSON.parse(await covey('app', 'list', '--json'));
  const host = `preview.${HOST}`;
  const { name } = apps.find(({ urls }) => urls.includes(`https://${host}`));
  onTestFinished(() => removeApp(name));
  await expect.poll(() => statusOf(host), WAIT).toBe(403);
  await covey('domain', 'protect', APP, '--from', '198.51.100.7');
  expect(JSON.stringify((await record(name))?.protection)).toContain('198.51.100.7');
});

/** Backs the app up to a store that lasts until the end of the test. */
async function createBackup(): Promise<void> {
  const backups = '/var/lib/buttervolume/gated-backups';
  onTestFinished(async () => {
    await must('node1', 'consul', 'kv', 'delete', 'covey/backup-store');
    for (const node of NODES) await must(node, 'rm', '-rf', backups);
  });
  // The replica node uploads the backup, and only that node has the directory.
  await must('node2', 'mkdir', backups);
  const setStore = ['covey', 'backup', 'store', backups, '--between', '01:00-01:01', '--zone', 'UTC'];
  const stored = await runOn('node2', setStore, { input: 'RESTIC_PASSWORD=correct horse battery' });
  expect(stored.exitCode, stored.stderr).toBe(0);
  await must('node2', 'covey', 'backup', 'create', APP);
}

it('opens no port for a copy from a backup', async () => {
  await createBackup();
  onTestFinished(() => removeApp('gatedcopy'), 120_000);
  await must('node2', 'covey', 'backup', 'restore', 'gatedcopy', '--from', APP, '--online', '--yes');
  expect(await record('gatedcopy')).toMatchObject({ master: 'node2' });
  expect(await nodesWithOpen(WEB_PORT)).toEqual([]);
});

it('keeps the port closed that a removed domain had replaced', async () => {
  await covey('domain', 'remove', APP, HOST, '--yes');
  expect(await nodesWithOpen(WEB_PORT)).toEqual([]);
  await covey('up', '--publish', `${WEB_PORT}`, '--yes');
  await expect.poll(() => nodesWithOpen(WEB_PORT), WAIT).toEqual([...NODES]);
});

it('restores a destroyed app with the restrictions that it got after the backup', async () => {
  await createBackup();
  await covey('domain', 'protect', APP, `${DATABASE_PORT}`, '--from', ELSEWHERE);
  await covey('up', '--unpublish', `${WEB_PORT}`, '--yes');
  await covey('app', 'destroy', APP, '--yes');
  await must('node2', 'covey', 'backup', 'restore', APP, '--yes');
  for (const port of [WEB_PORT, DATABASE_PORT, SECOND_PORT]) expect(await nodesWithOpen(port)).toEqual([]);
  await covey('domain', 'unprotect', APP, `${DATABASE_PORT}`);
  await expect.poll(() => nodesWithOpen(DATABASE_PORT), WAIT).toEqual([...NODES]);
});
