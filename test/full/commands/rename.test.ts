import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { crashCoordinator } from '../../e2e/coordinator.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  must,
  type PublishedApp,
  publish,
  record,
} from '../../e2e/support.ts';
import { startTraffic } from '../../e2e/traffic.ts';
import { createLaptop, fetchPage, type Laptop, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE, notesCompose } from '../../e2e/up/notes-project.ts';

const inContainer = (app: string, script: string) =>
  must('node3', 'covey', 'exec', app, '--', 'sh', '-c', script);

describe("a tenant's app of `covey up`", () => {
  const [TENANT, HOST, BASE] = ['rename-agency', 'notes.renamed.lab', `${REGISTRY}/debian:1`];
  let laptop: Laptop;
  let token = '';
  const asTenant = async (...args: string[]) => {
    const { exitCode, all } = await laptop.attempt('old-notes', args, { COVEY_TOKEN: token });
    expect(exitCode, all).toBe(0);
  };
  const removeAll = async () => {
    for (const app of ['old-notes', 'new-notes']) await removeApp(app);
    await covey('node1', 'user', 'remove', TENANT);
  };

  beforeAll(async () => {
    laptop = await createLaptop();
    await removeAll();
    await startRegistry('node1');
    await push('node1', 'debian:trixie-slim', BASE);
    const limits = ['--repo', 'covey:*', '--domain', '*.renamed.lab', '--apps', '1', '--memory', '1G'];
    await must('node1', 'covey', 'user', 'add', TENANT, '--role', 'tenant', ...limits);
    token = (await must('node1', 'covey', 'token', 'add', TENANT)).trim();
    const files = {
      'compose.yaml': notesCompose(),
      Dockerfile: NOTES_DOCKERFILE.replace('debian:trixie-slim', BASE),
      '.env': 'PASSWORD=of-the-tenant\n',
      release: 'one\n',
    };
    await laptop.write('old-notes', files, NOTES_TEMPLATE);
    await asTenant('up', '--domain', HOST, '--master', 'node1', '--slave', 'node2', '--yes');
    await fetchPage('node3', HOST, '/release');
    await postForm(HOST, '/notes', 'first');
    await laptop.write('old-notes', { release: 'two\n' });
    await asTenant('up', '--yes');
    await postForm(HOST, '/notes', 'second');
  });
  afterAll(async () => {
    await removeAll();
    await stopRegistry('node1');
    await laptop.remove();
  });

  it('keeps its data and variables, and nothing remains under the old name', async () => {
    await asTenant('rename', 'old-notes', 'new-notes');
    expect(await record('old-notes')).toBeUndefined();
    expect(await record('new-notes')).toMatchObject({ owner: TENANT, former_names: [{ name: 'old-notes' }] });
    expect(await fetchPage('node2', HOST, '/notes')).toBe('text=first\ntext=second\n');
    expect(await inContainer('new-notes', 'echo "$DATABASE_URL"')).toContain('of-the-tenant');
    const list =
      'docker ps -a; docker volume ls; docker images; ls -A /deploy /deploy/.past /deploy/.pushed; :';
    for (const node of ['node1', 'node2'])
      expect(await must(node, 'sh', '-c', list)).not.toMatch(/old-?notes/);
  });

  it('rolls back to the release and the data from before the rename', async () => {
    await asTenant('rollback', 'new-notes', '--yes');
    expect(await fetchPage('node3', HOST, '/release')).toBe('one\n');
    expect(await fetchPage('node3', HOST, '/notes')).toBe('text=first\n');
  });
});

describe('an app of `covey deploy` with a local and an anonymous volume', () => {
  const [HOST, NEW_NAME, MARKERS] = ['renamed-git.lab', 'from-repo', '/local/marker /scratch/marker'];
  let app: PublishedApp;
  const removeAll = async () => {
    await destroy(app.http);
    for (const project of [app.project, 'fromrepo']) await dropSnapshots({ project });
  };
  const expectAllData = async (name: string) =>
    expect(await inContainer(name, `cat ${MARKERS} /data/notes`)).toBe('old\nold\ntext=old\n');

  beforeAll(async () => {
    const compose = composeFile(HOST)
      .replace('["data:/data"]', '["data:/data", "local:/local", "/scratch"]')
      .replace(/^volumes:\n/m, '$&  local:\n');
    app = await publish('renamed-git', { compose });
    await removeAll();
    await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
    await fetchPage('node3', HOST, '/release');
    await postForm(HOST, '/notes', 'old');
    await inContainer(app.name, `echo old | tee ${MARKERS}`);
  });
  afterAll(removeAll);

  it('keeps its name and data if the coordinator dies before the commit', async () => {
    const command = ['rename', app.name, NEW_NAME];
    await crashCoordinator({ node: 'node3', point: 'begin:commit@node3', command, of: app });
    expect(await record(NEW_NAME)).toBeUndefined();
    await expectAllData(app.name);
  });

  it('is renamed without a failed request, and `covey deploy` still finds it', async () => {
    const traffic = startTraffic(HOST, '/release');
    const renamed = await covey('node3', 'rename', app.name, NEW_NAME);
    expect((await traffic.end()).failed).toEqual([]);
    expect(renamed).toMatchObject({ exitCode: 0 });
    await expectAllData(NEW_NAME);
    await deploy('node3', app.http, '--master', 'node2', '--slave', 'node1');
    expect([await record(app.name), (await record(NEW_NAME))?.master]).toEqual([undefined, 'node2']);
    expect(await fetchPage('node3', HOST, '/notes')).toBe('text=old\n');
  });
});
