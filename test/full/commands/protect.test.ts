import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { namedAppSource } from '../../../src/app/identity.ts';
import { covey, destroy, eventually, must, requestVia, rootCertificate } from '../../e2e/support.ts';
import { createLaptop, fetchPage, findLeaks, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

const APP = 'private';
const HOST = 'private.up.lab';
const PREVIEW_HOST = `cart.${HOST}`;
const [VIEWER, TENANT] = ['protect-viewer', 'protect-tenant'];
const COMPOSE = `services:
  web:
    build: .
    ports: ["80:8000"]
    volumes: ["data:/data"]
volumes:
  data:
`;
let laptop: Laptop;
const tokens = { viewer: '', tenant: '' };

async function removeAll(): Promise<void> {
  await destroy(namedAppSource(APP).repo, 'cart');
  await removeApp(APP);
  for (const user of [VIEWER, TENANT]) await covey('node1', 'user', 'remove', user);
}

async function addUser(name: string, role: string): Promise<string> {
  await must('node1', 'covey', 'user', 'add', name, '--role', role);
  return (await must('node1', 'covey', 'token', 'add', name)).trim();
}

/** Returns the status of a request through node3, once the host has a certificate. */
async function statusOf(host: string, secret?: string): Promise<number> {
  const ca = await rootCertificate('node3');
  const headers = secret === undefined ? {} : { authorization: `Basic ${btoa(`covey-login:${secret}`)}` };
  const request = () => requestVia('node3', { host, path: '/release', ca, headers });
  return (await eventually(request, () => true, 30_000)).status;
}

beforeAll(async () => {
  laptop = await createLaptop();
  await removeAll();
  tokens.viewer = await addUser(VIEWER, 'viewer');
  tokens.tenant = await addUser(TENANT, 'tenant');
  await laptop.write(APP, { 'compose.yaml': COMPOSE, release: 'one\n' }, NOTES_TEMPLATE);
  const { http } = await lab.publish(laptop.pathOf(APP), 'protect-source', 'master');
  await lab.publish(laptop.pathOf(APP), 'protect-source', 'cart');
  const options = ['--domain', HOST, '--master', 'node1', '--slave', 'node2', '--yes'];
  await laptop.covey('.', 'up', http, '--branch', 'master', '--name', APP, ...options);
  await fetchPage('node3', HOST, '/release');
});
afterAll(async () => {
  await removeAll();
  await laptop.remove();
});

it('a preview admits only the users who may read it, until it is made public', async () => {
  expect(await laptop.covey('.', 'preview', APP, 'cart', '--no-data')).toContain('The preview is private.');
  expect(await statusOf(PREVIEW_HOST)).toBe(401);
  expect(await statusOf(PREVIEW_HOST, tokens.tenant)).toBe(401);
  expect(await statusOf(PREVIEW_HOST, tokens.viewer)).toBe(200);
  expect(await laptop.covey('.', 'preview', APP, 'cart', '--public')).toContain('The preview is public');
  expect(await statusOf(PREVIEW_HOST)).toBe(200);
});

it('a password protects a site across a move, and is stored nowhere', async () => {
  const [, password = ''] = /Password: +(\w+)/.exec(await laptop.covey('.', 'domain', 'protect', APP)) ?? [];
  expect([await statusOf(HOST), await statusOf(HOST, password)]).toEqual([401, 200]);
  expect(await laptop.covey('.', 'domain', 'list', APP)).toContain('all sites (password)');
  expect(await laptop.covey('.', 'history', APP)).toContain('protect');
  expect(await findLeaks(password)).toEqual([]);
  await laptop.covey('.', 'move', APP, '--to', 'node2');
  expect([await statusOf(HOST), await statusOf(HOST, password)]).toEqual([401, 200]);
});

it("a tenant cannot unprotect another owner's app, and an operator can", async () => {
  const { all } = await laptop.attempt('.', ['domain', 'unprotect', APP], { COVEY_TOKEN: tokens.tenant });
  expect(all).toContain(`There is no app ${APP}.`);
  expect(await statusOf(HOST)).toBe(401);
  await laptop.covey('.', 'domain', 'unprotect', APP);
  expect(await statusOf(HOST)).toBe(200);
});
