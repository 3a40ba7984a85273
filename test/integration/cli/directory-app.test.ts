import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { readLocalOrigin } from '../../../src/cli/up/origin/local-origin.ts';
import type { App } from '../../../src/generated/covey/v1/App.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { cliPath } from '../../support/built-package.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { writeSourceTree } from '../../support/source-tree.ts';
import { certificates, coveyOnTerminal, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const COMPOSE = 'services:\n  web: { image: "web:1" }\n';
let dockerConfig: string;
let root: string;
/** The project's directory. */
let shop: string;
beforeAll(async () => {
  ({ dockerConfig } = await dockerTools());
});
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-directory-'));
  shop = join(root, 'shop');
  await writeSourceTree(shop, { 'compose.yaml': COMPOSE });
});
afterEach(() => rm(root, { recursive: true }));

/** Returns an app that was uploaded from a directory. */
async function uploaded(name: string, directory: string) {
  const origin = await readLocalOrigin(directory, AbortSignal.timeout(10_000));
  return { name, source: 'upload', services: ['db', 'web'], origins: [origin] };
}

/** Starts a peer that records the requests about an app. It denies access to the app `private`. */
async function startPeer(...apps: (App & { origins?: object[] })[]) {
  const requests: object[] = [];
  const find = (name: string) => {
    const app = apps.find((each) => each.name === name);
    if (app === undefined) throw new CoveyError('not-found', `There is no app ${name}.`);
    return app;
  };
  const record = async (request: { app: string; repo?: string }) => {
    if (!request.repo) find(request.app);
    requests.push(request);
    return { app: request.app };
  };
  const served = await startFakePeer({
    Apps: async () => ({ apps }),
    History: async () => ({}),
    WhoAmI: async () => ({ name: 'alice', role: 'admin' }),
    Nodes: async () => ({ checksAddresses: true }),
    BaseDomain: async () => ({}),
    async Settings({ app }) {
      if (app === 'private') throw new CoveyError('denied', 'Denied.');
      const { origins } = find(app);
      return { app, hasSettings: origins !== undefined, source: { upload: 'a', origins: origins ?? [] } };
    },
    App: async (request) => ({ app: find((await record(request)).app) }),
    Releases: record,
    Snapshots: record,
    Secrets: record,
    SetSecret: record,
    Failover: record,
    async *Logs(request) {
      await record(request);
      yield { line: Buffer.from('hello'), service: 'web' };
    },
    async *Files(request) {
      await record(request);
      yield { data: Buffer.from('hello') };
    },
    async *Push(inputs) {
      for await (const input of inputs) if (input.start) yield { there: {} };
      yield { end: {} };
    },
    async *Up({ app }) {
      yield {};
      throw new CoveyError('refused', 'External secret key is not set.', {
        hint: `Run \`covey secret set covey://apps/${app} key --branch covey-up\`.`,
        reason: 'missing-secret',
      });
    },
  });
  const peer = peerArgs(served);
  const run = (line: string, cwd = shop, env: Record<string, string | undefined> = {}) =>
    execa(process.execPath, [cliPath, ...line.split(' ')], {
      env: {
        PATH: process.env.PATH,
        COVEY_TLS_DIR: certificates.dir('alice'),
        COVEY_PEERS: peer[1],
        DOCKER_CONFIG: dockerConfig,
        DOCKER_HOST: 'unix:///nowhere.sock',
        ...env,
      },
      extendEnv: false,
      reject: false,
      input: 'value',
      cwd,
    });
  return { requests, peer, run };
}

describe('a command without an app', () => {
  test.each([
    ['logs', { service: '' }],
    ['logs web', { service: 'web' }],
    ['app show', {}],
    ['app releases', {}],
    ['secret list', {}],
    ['snapshot list', {}],
    ['failover show', {}],
    ['volume files data/menu.pdf', { volume: 'data', path: 'menu.pdf' }],
  ])("`covey %s` requests the directory's app", async (line, fields) => {
    const { requests, run } = await startPeer(await uploaded('blog', root), await uploaded('shop', shop));
    expect(await run(line)).toMatchObject({ exitCode: 0, stderr: '' });
    expect(requests).toMatchObject([{ app: 'shop', ...fields }]);
  });

  test.each(['app source', 'domain list', 'env list'])(
    "`covey %s` prints the directory's app",
    async (line) => {
      const { run } = await startPeer(await uploaded('shop', shop));
      expect(JSON.parse((await run(`${line} --json`)).stdout)).toMatchObject({ app: 'shop' });
    },
  );

  test('names the app on a terminal, and works in a subdirectory of the repository', async () => {
    await execa('git', ['init', shop]);
    await mkdir(join(shop, 'src'));
    const { peer } = await startPeer(await uploaded('shop', shop));
    const { stdout } = await coveyOnTerminal(['logs', ...peer], { cwd: join(shop, 'src') });
    expect(stdout).toMatch(/^Using the app shop of this directory\.\s+.*hello/);
  });

  test('prefers the app that was uploaded from a renamed directory to one with its name', async () => {
    const apps = [
      await uploaded('staging', shop),
      await uploaded('store', root),
      await uploaded('private', root),
    ];
    await rename(shop, join(root, 'store'));
    const { requests, run } = await startPeer(...apps);
    await run('logs', join(root, 'store'));
    expect(requests).toMatchObject([{ app: 'staging' }]);
  });

  test('uses the app that `covey up` would name in another clone, which needs a compose file', async () => {
    await writeSourceTree(shop, { 'compose.yaml': `x-covey: { name: store }\n${COMPOSE}` });
    await mkdir(join(root, 'store'));
    const { requests, run } = await startPeer(await uploaded('store', root));
    await run('logs');
    expect(await run('logs', join(root, 'store'))).toMatchObject({ exitCode: 64 });
    expect(requests).toMatchObject([{ app: 'store' }]);
  });

  test('fails if several apps come from the directory, unless one has its name', async () => {
    const apps = [await uploaded('live', shop), await uploaded('staging', shop)];
    expect(await (await startPeer(...apps)).run('logs')).toMatchObject({
      exitCode: 64,
      stderr: expect.stringContaining('live, staging'),
    });
    const { requests, run } = await startPeer(...apps, await uploaded('shop', shop));
    await run('logs');
    expect(requests).toMatchObject([{ app: 'shop' }]);
  });

  test('is a usage error without an app from `covey up`, or without a cluster', async () => {
    const { run } = await startPeer({ name: 'shop_master.ddb14', branch: 'master' });
    const usageError = { exitCode: 64, stderr: expect.stringContaining('No app was named') };
    expect(await run('logs')).toMatchObject(usageError);
    expect(await run('logs', shop, { COVEY_TLS_DIR: root })).toMatchObject(usageError);
  });

  test.each([
    'app source --branch main',
    'app source --path web',
    'secret list --branch main',
    'volume files',
  ])('`covey %s` is a usage error', async (line) => {
    const { run } = await startPeer(await uploaded('shop', shop));
    expect(await run(line)).toMatchObject({ exitCode: 64 });
  });

  test('`covey logs WORD` prefers an app to a service, and rejects any other word', async () => {
    const { requests, run } = await startPeer(
      await uploaded('shop', shop),
      { name: 'website' },
      { name: 'mariadb' },
    );
    await run('logs web');
    await run('logs db');
    expect(await run('logs mail')).toMatchObject({ exitCode: 66 });
    expect(requests).toMatchObject([
      { app: 'website', service: '' },
      { app: 'shop', service: 'db' },
    ]);
  });
});

describe("a secret before the app's first `covey up`", () => {
  test("is set with the name that the directory's app will get, as the rejected deploy suggests", async () => {
    const { requests, run } = await startPeer(await uploaded('shop-staging', root));
    expect((await run('up --yes')).stderr).toContain('Run `covey secret set shop key`.');
    expect(await run('secret set shop key')).toMatchObject({ exitCode: 0 });
    expect(requests).toMatchObject([
      { repo: 'covey://apps/shop', branch: 'covey-up', value: Buffer.from('value') },
    ]);
  });

  test.each([
    ['another name', 'shpo', []],
    ['the former name of an app', 'shop', [{ name: 'store', formerNames: ['shop'] }]],
    ['an ambiguous short name', 'shop', [{ name: 'shop_a.11111' }, { name: 'shop_b.22222' }]],
  ])('is rejected for %s', async (_, name, apps) => {
    const { requests, run } = await startPeer(...apps);
    expect(await run(`secret set ${name} key`)).toMatchObject({ exitCode: 66 });
    expect(requests).toEqual([]);
  });

  test('is rejected in a directory without a compose file', async () => {
    const { requests, run } = await startPeer();
    await rm(join(shop, 'compose.yaml'));
    expect(await run('secret set shop key')).toMatchObject({ exitCode: 66 });
    expect(requests).toEqual([]);
  });

  test.each([
    ['with --name', 'up --yes --name store', []],
    ['if the name is a prefix of another app', 'up --yes', [{ name: 'shop.com_main.11111', branch: 'main' }]],
  ])('is suggested with its address %s', async (_, line, apps) => {
    const { run } = await startPeer(...apps);
    expect((await run(line)).stderr).toMatch(/secret set covey:\/\/apps\/\w+ key --branch covey-up/);
  });
});
