// Opened moments of the apps that `covey up` has not created for an operator. See also real-apps/moments.test.ts.
import { expect, it, onTestFinished } from 'vitest';
import { postNote } from '../e2e/placement.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../e2e/registry.ts';
import {
  composeFile,
  destroy,
  must,
  publish,
  record,
  requestVia,
  rootCertificate,
  runOn,
} from '../e2e/support.ts';
import { createLaptop, fetchPage, postForm, removeApp } from '../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../e2e/up/notes-project.ts';
import { createUserToken } from '../e2e/web-ui.ts';

const PLACEMENT = ['--master', 'node1', '--replica', 'node2'];

const covey = (...args: string[]) => must('node1', 'covey', ...args);

/** Returns the name of the copy in the output of `covey app open`, and a function that requests its pages. */
async function visit(output: string) {
  const [, name = ''] = /covey app destroy (\S+?)`/.exec(output) ?? [];
  onTestFinished(async () => void (await covey('app', 'destroy', name, '--yes', '--wait')));
  const [, host = ''] = /^https:\/\/(at-\S+)$/m.exec(output) ?? [];
  const [, user, password] = /User name: (\S+)\s+Password: +(\S+)/.exec(output) ?? [];
  const ca = await rootCertificate('node3');
  const page = async (path: string, headers = { Authorization: `Basic ${btoa(`${user}:${password}`)}` }) =>
    (await requestVia('node3', { host, path, ca, headers })).body;
  await expect.poll(() => page('/notes'), { timeout: 30_000 }).toContain('text=');
  expect(await page('/notes', {})).not.toContain('text=');
  return { name, page };
}

it('opens an earlier commit of a public app from git, whose volume has a custom name', async () => {
  const compose = composeFile('dated.lab').replace('  data:\n', '  data:\n    name: dated-notes\n');
  const app = await publish('dated', { compose, release: 'one' });
  onTestFinished(() => destroy(app.http));
  await covey('app', 'deploy', app.http, 'master', ...PLACEMENT);
  await postNote('node1', 'dated.lab', 'early');
  await covey('snapshot', 'create', app.name, '--name', 'early', '--for', '1h', '--wait');
  onTestFinished(async () => void (await covey('snapshot', 'remove', app.name, 'early', '--yes', '--wait')));
  await postNote('node1', 'dated.lab', 'late');
  await publish('dated', { compose, release: 'two' });
  await covey('app', 'deploy', app.http, 'master', '--wait');
  expect(await covey('snapshot', 'list', app.name)).toMatch(/manual: early, until \d{4}-/);

  const { page } = await visit(await covey('app', 'open', app.name, '--snapshot', 'early', '--password'));
  expect([await page('/notes'), await page('/release')]).toEqual(['text=early\n', 'one\n']);
  expect(await fetchPage('node3', 'dated.lab', '/notes')).toBe('text=early\ntext=late\n');
  const tooEarly = await runOn('node1', ['covey', 'app', 'open', app.name, '--at', '2001-01-01']);
  expect(tooEarly.stderr).toContain('There is no snapshot or backup');
});

it("opens a tenant's app for that tenant, who gets neither backups nor named snapshots", async () => {
  await using cleanup = new AsyncDisposableStack();
  const [laptop, token] = [
    await createLaptop(),
    await createUserToken('lodger', '--role', 'tenant', '--repo', 'covey:*'),
  ];
  onTestFinished(async () => {
    await removeApp('lodged');
    await covey('user', 'remove', 'lodger');
    await stopRegistry('node1');
  });
  cleanup.defer(laptop.remove);
  await startRegistry('node1');
  await push('node1', 'debian:trixie-slim', `${REGISTRY}/debian:trixie-slim`);
  const asTenant = async (...args: string[]) =>
    (await laptop.attempt('lodged', args, { COVEY_TOKEN: token })).all;
  const files = {
    'compose.yaml':
      'services:\n  web: { build: ., ports: ["80:8000"], volumes: ["data:/data"] }\nvolumes:\n  data:\n',
    Dockerfile: `FROM ${REGISTRY}/debian:trixie-slim\nCOPY server.pl /srv/\nCMD ["perl", "/srv/server.pl"]\n`,
  };
  await laptop.write('lodged', files, NOTES_TEMPLATE);
  await covey('user', 'set', 'lodger', '--domain', '*.lodged.lab', '--domain', 'lodged.lab');
  expect(await asTenant('up', ...PLACEMENT, '--domain', 'lodged.lab=web:8000', '--yes')).toContain('done');
  await fetchPage('node3', 'lodged.lab', '/notes');
  await postForm('lodged.lab', '/notes', 'early');
  await asTenant('snapshot', 'create', 'lodged', '--wait');
  const time = new Date().toISOString();
  await postForm('lodged.lab', '/notes', 'late');

  const output = await asTenant('app', 'open', 'lodged', '--at', time, '--password');
  expect(output).toContain('shows lodged as it was');
  const { name, page } = await visit(output);
  expect(await page('/notes')).toBe('text=early\n');
  expect(await record(name)).toMatchObject({ owner: 'lodger' });
  expect(await asTenant('app', 'open', 'lodged', '--from-backup')).toContain('may not restore from backups');
  expect(await asTenant('snapshot', 'create', 'lodged', '--name', 'mine', '--wait')).toContain(
    'belongs to a tenant',
  );
});
