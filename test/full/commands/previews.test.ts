// Who can open a preview, a kept rehearsal and a protected site. The tests run in order, on one app.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { identify, namedAppSource } from '../../../src/app/identity.ts';
import {
  covey as coveyOn,
  destroy,
  dropSnapshots,
  eventually,
  must,
  record,
  requestVia,
  rootCertificate,
} from '../../e2e/support.ts';
import { createLaptop, fetchPage, findLeaks, type Laptop, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { createUserToken } from '../../e2e/web-ui.ts';

const APP = 'private';
const HOST = 'private.up.lab';
const [VIEWER, TENANT] = ['protect-viewer', 'protect-tenant'];
const COMPOSE = `services:
  web:
    build: .
    ports: ["80:8000"]
    environment: { ROUND: "\${ROUND:-withheld}" }
    volumes: ["data:/data"]
volumes:
  data:
`;
const { repo } = namedAppSource(APP);
const preview = { ...identify(repo, 'preview'), host: `preview.${HOST}` };
const kept = { ...identify(repo, 'covey-rehearsal'), host: `rehearsal.${HOST}` };
const tokens = { viewer: '', tenant: '' };
let laptop: Laptop;

const covey = (...args: string[]) => laptop.covey(APP, ...args);
const containerOfApp = () => must('node1', 'docker', 'ps', '--quiet', '--filter', `name=^${APP}-web`);

/** Returns a response through node3, once the host has a certificate. */
async function request(host: string, path: string, secret?: string) {
  const ca = await rootCertificate('node3');
  const login = { headers: { authorization: `Basic ${btoa(`covey-login:${secret}`)}` } };
  const send = () => requestVia('node3', { host, path, ca, ...(secret !== undefined && login) });
  return await eventually(send, () => true, 30_000);
}

const statusOf = async (host: string, secret?: string) => (await request(host, '/release', secret)).status;

/** Returns the release, the notes and the variable of a site, as the viewer gets them. */
const contentOf = (host: string) =>
  Promise.all(
    ['/release', '/notes', '/round'].map(async (path) => (await request(host, path, tokens.viewer)).body),
  );

/** Returns whether an app can connect to the peer of a lab node. */
async function reachesNode(app: string): Promise<boolean> {
  const connect = `IO::Socket::INET->new(PeerAddr => "${await lab.address('node3')}:7700", Timeout => 3)`;
  const perl = ['perl', '-MIO::Socket::INET', '-e', `print ${connect} ? "open" : "closed"`];
  return (await covey('exec', app, 'web', '--', ...perl)) === 'open';
}

async function removeAll(): Promise<void> {
  for (const copy of [preview, kept]) {
    await destroy(repo, copy.branch);
    await dropSnapshots(copy);
  }
  await removeApp(APP);
  for (const user of [VIEWER, TENANT]) await coveyOn('node1', 'user', 'remove', user);
}

beforeAll(async () => {
  laptop = await createLaptop();
  await removeAll();
  tokens.viewer = await createUserToken(VIEWER, '--role', 'viewer');
  tokens.tenant = await createUserToken(TENANT, '--role', 'tenant');
  const files = { 'compose.yaml': COMPOSE, '.env': 'ROUND=real\n', release: 'live' };
  await laptop.write(APP, files, NOTES_TEMPLATE);
  await covey('up', '--domain', HOST, '--master', 'node1', '--replica', 'node2', '--yes');
  await fetchPage('node3', HOST, '/release');
  await postForm(HOST, '/notes', 'one');
});
afterAll(async () => {
  await removeAll();
  await laptop.remove();
});

describe('the preview of a directory', () => {
  it("runs on a copy of the data without the app's variables, and does not change the app", async () => {
    const before = [await record(APP), await containerOfApp()];
    await laptop.write(APP, { release: 'first draft' });
    const output = await covey('app', 'preview', APP, '.');
    expect(output).toContain(`https://${preview.host}`);
    expect(output).toContain(`A preview does not get these variables of ${APP}: ROUND.`);
    expect(output).toContain(`covey env set ${APP} COVEY_PREVIEW_NAME=VALUE`);
    expect(output).toContain('The preview is private.');
    expect(await contentOf(preview.host)).toEqual(['first draft', 'text=one\n', 'withheld']);
    expect([await record(APP), await containerOfApp()]).toEqual(before);
  });

  it('admits only the users who may read it', async () => {
    expect(await statusOf(preview.host)).toBe(401);
    expect(await statusOf(preview.host, tokens.tenant)).toBe(401);
  });

  it('keeps its own data in an update, which can make it public', async () => {
    await covey('exec', preview.name, 'web', '--', 'sh', '-c', 'echo edited > /data/notes');
    await laptop.write(APP, { release: 'second draft' });
    expect(await covey('app', 'preview', APP, '.', '--public')).toContain('The preview is public');
    expect(await statusOf(preview.host)).toBe(200);
    expect(await contentOf(preview.host)).toEqual(['second draft', 'edited\n', 'withheld']);
    expect(await contentOf(HOST)).toEqual(['live', 'text=one\n', 'real']);
  });

  it('gets no copy of the data with `--no-data`', async () => {
    await destroy(repo, preview.branch);
    await covey('app', 'preview', APP, '.', '--no-data');
    expect(await contentOf(preview.host)).toEqual(['second draft', '', 'withheld']);
  });
});

describe('a kept rehearsal', () => {
  it('is a private preview with the real variables and without a network', async () => {
    await laptop.write(APP, { release: 'rehearsed' });
    expect(await covey('up', '--rehearse', '--keep')).toContain(`https://${kept.host}`);
    expect(await statusOf(kept.host)).toBe(401);
    expect(await contentOf(kept.host)).toEqual(['rehearsed', 'text=one\n', 'real']);
    expect(await fetchPage('node3', HOST, '/release')).toBe('live');
    expect([await reachesNode(APP), await reachesNode(kept.name)]).toEqual([true, false]);
  });

  it('stays private and offline after a move', async () => {
    await covey('move', kept.name, '--to', 'node1', '--yes');
    expect(await statusOf(kept.host)).toBe(401);
    expect(await contentOf(kept.host)).toEqual(['rehearsed', 'text=one\n', 'real']);
    expect(await reachesNode(kept.name)).toBe(false);
  });
});

describe('covey domain protect', () => {
  it('requires a password across a move, and stores it nowhere', async () => {
    const [, password = ''] = /Password: +(\w+)/.exec(await covey('domain', 'protect', APP)) ?? [];
    expect([await statusOf(HOST), await statusOf(HOST, password)]).toEqual([401, 200]);
    expect(await covey('domain', 'list', APP)).toMatch(/ site .* password$/m);
    expect(await covey('app', 'history', APP)).toContain('protect');
    expect(await findLeaks(password)).toEqual([]);
    await covey('move', APP, '--to', 'node2');
    expect([await statusOf(HOST), await statusOf(HOST, password)]).toEqual([401, 200]);
  });

  it('is removed by an operator, but not by a tenant who does not own the app', async () => {
    const { all } = await laptop.attempt('.', ['domain', 'unprotect', APP], { COVEY_TOKEN: tokens.tenant });
    expect(all).toContain(`There is no app ${APP}.`);
    expect(await statusOf(HOST)).toBe(401);
    await covey('domain', 'unprotect', APP);
    expect(await statusOf(HOST)).toBe(200);
  });
});
