import { describe, expect, test } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';
import { appParameters } from './short-name-cases.ts';

useCertificates();

const app = (repo: string, branch: string) => ({
  name: `${repo}_${branch}.ddb14`,
  repo: `https://h/${repo}`,
  branch,
  master: 'node1',
  slave: 'node3',
  urls: [`http://${branch}.example.com`],
});
const shop = app('shop', 'master');
const preview = { ...app('shop', 'cart'), trial: { of: shop.name } };
const blog = app('blog', 'main');

/**
 * Runs a command line against a peer that has the `deployed` apps, and backups and a history of the
 * `removed` ones. `selected` lists the apps that the command's requests refer to.
 */
async function run(
  line: string,
  deployed: ReturnType<typeof app>[],
  removed: string[] = [],
  outcome = 'done',
) {
  const selected: string[] = [];
  const select = (...names: (string | undefined)[]) => {
    selected.push(...names.flatMap((name) => name || []));
    return {};
  };
  const byBranch = (request: { repo: string; branch: string }) =>
    deployed.find(({ repo, branch }) => repo === request.repo && branch === request.branch)?.name;
  const call = async (request: { app: string }) => select(request.app);
  async function* stream(request: { app: string }) {
    yield select(request.app);
  }
  const rows = removed.map((name) => ({ app: name }));
  const handlers: Partial<RpcHandlers['Cluster']> = {
    App: call,
    Follow: call,
    Maintenance: call,
    MakeToken: async ({ deployApp }) => ({ ...select(deployApp), token: { deployApp, restricted: true } }),
    Outdated: call,
    SiteCertificates: call,
    Releases: call,
    Requests: call,
    Describe: async (request) => (line.startsWith('app block') ? call(request) : {}),
    ExportProject: async (request) => {
      select(request.app);
      throw new CoveyError('refused', 'This peer exports nothing.');
    },
    Render: call,
    RemoveSecret: call,
    Secrets: call,
    SetSecret: call,
    Settings: async (request) => ({
      ...(line.includes(' list ') && select(request.app)),
      hasSettings: !line.startsWith('app adopt'),
    }),
    Snapshots: call,
    DeleteSnapshots: call,
    Volumes: call,
    Backup: stream,
    Clone: stream,
    Files: stream,
    Logs: stream,
    Protect: stream,
    Failover: call,
    TestFailover: stream,
    SetFailover: stream,
    ProveBackup: stream,
    Restore: stream,
    ChangeSource: stream,
    async *RestoreInto({ app: target, source }) {
      yield select(source, target);
    },
    async *Link({ app: client, target }) {
      yield select(client, target);
    },
    async *OpenMoment(request) {
      yield { ...select(request.app), outcome: { app: preview.name } };
    },
    Rollback: stream,
    Rename: stream,
    Restart: stream,
    Start: stream,
    Stop: stream,
    Snapshot: stream,
    Up: stream,
    Watch: stream,
    Apps: async () => ({ apps: deployed }),
    Nodes: async () => ({
      nodes: [{ name: 'node1', state: 'alive' }],
      checksAddresses: true,
      combinesRules: true,
    }),
    Backups: async (request) => ({ ...select(request.app), backups: rows }),
    History: async (request) => ({
      ...select(request.app),
      operations: rows.map((row) => ({ ...row, outcome })),
    }),
    Records: async () => ({ records: rows }),
    SettleRecords: async ({ apps }) => select(...apps),
    async *Deploy(request) {
      yield select(request.trial?.of ?? byBranch(request));
    },
    async *Destroy(request) {
      yield select(byBranch(request));
    },
    async *Migrate({ source, target }) {
      yield select(source?.name, target?.name);
    },
    PortForward: stream,
    async *Run(inputs) {
      for await (const input of inputs) select(input.start?.app);
      yield { exitCode: 0 };
    },
    async *Exec(inputs) {
      for await (const input of inputs) select(input.start?.app);
      yield { exitCode: 0 };
    },
  };
  // Compose parses the file of `env import`.
  const env = line.startsWith('env import')
    ? { PATH: process.env.PATH ?? '', DOCKER_CONFIG: (await dockerTools()).dockerConfig }
    : undefined;
  const result = await covey([...line.split(' '), '--json', ...peerArgs(await startFakePeer(handlers))], env);
  // The plan of a drill sends no request about the app.
  if (line.startsWith('debug drill') && result.exitCode === 0) select(JSON.parse(result.stdout).app);
  return { exitCode: result.exitCode, stderr: result.stderr, selected };
}

test.each(Object.values(appParameters))(
  'covey %s resolves "shop" to the app and not to its preview',
  async (line) => {
    const { selected, ...result } = await run(line.replace('APP', 'shop'), [preview, shop, blog]);
    const refusal = { exitCode: 72, stderr: expect.stringContaining('This peer exports nothing.') };
    expect(result).toEqual(line.startsWith('app export') ? refusal : { exitCode: 0, stderr: '' });
    expect(selected.filter((name) => name !== blog.name)).toEqual([shop.name]);
  },
);

test('destroy rejects a part of the repository name', async () => {
  const line = appParameters['app destroy app']?.replace('APP', 'my') ?? '';
  expect(await run(line, [app('my_shop', 'master'), blog])).toMatchObject({ exitCode: 66, selected: [] });
});

test.each([
  'app migrate target',
  'cluster records app',
  'snapshot restore app',
  'rollback app',
  'secret remove app',
])('%s accepts a unique prefix that ends before an underscore, as in version 0.2.0', async (parameter) => {
  const myShop = app('my_shop', 'master');
  const line = appParameters[parameter]?.replace('APP', 'my') ?? '';
  const { selected, exitCode } = await run(line, [myShop, blog]);
  expect(exitCode).toBe(0);
  expect(selected.filter((name) => name !== blog.name)).toEqual([myShop.name]);
});

describe('an app that no longer exists', () => {
  test.each([
    'backup list shop',
    'volume files shop data --from-backup',
    'app history shop',
    'cluster records restore shop --yes',
    'backup restore shop --yes',
    'app open shop',
    'secret list shop',
    'snapshot list shop',
  ])('is found by covey %s, although its preview still exists', async (line) => {
    expect(await run(line, [preview], [shop.name])).toMatchObject({ exitCode: 0, selected: [shop.name] });
  });

  test.each(['backup list shop', 'snapshot list shop'])(
    'is found by covey %s by its exact name, although that is the short name of a deployed app',
    async (line) => {
      expect(await run(line, [shop], ['shop'])).toMatchObject({ exitCode: 0, selected: ['shop'] });
    },
  );

  test('is not assumed from a failed operation that had the short name of a deployed app', async () => {
    expect(await run('snapshot list shop', [shop], ['shop'], 'failed')).toMatchObject({
      selected: [shop.name],
    });
  });

  test('makes its short name ambiguous for a restore from a backup', async () => {
    const result = await run('backup restore shop --yes', [app('shop', 'staging')], [shop.name]);
    expect(result).toMatchObject({ exitCode: 66, stderr: expect.stringContaining(shop.name), selected: [] });
  });
});

describe('messages', () => {
  const message = (name: string, volume: string) => `Volume ${volume} of ${name} is full.`;
  const full = message(shop.name, 'shopmasterddb14_data');
  const short = message('shop', 'data');
  const serve = () =>
    startFakePeer({
      Apps: async () => ({ apps: [shop] }),
      App: async () => ({ app: shop, problems: [full], details: [{ severity: 'error', message: full }] }),
      async *Snapshot() {
        yield { plan: { app: shop.name, operation: 'snapshot', steps: [{ title: `stop ${shop.name}` }] } };
        yield { warning: full, warningDetail: { message: full } };
        yield { outcome: { app: shop.name, deployId: 'id-1' } };
      },
      Releases: async () => {
        throw new CoveyError('refused', full, {
          hint: `Stop ${shop.name} with \`covey app destroy ${shop.name}\`.`,
        });
      },
    });

  test('have short names, except in the plan heading and the last progress line', async () => {
    const { stdout } = await covey([
      'snapshot',
      'create',
      shop.name,
      '--verbose',
      ...peerArgs(await serve()),
    ]);
    for (const text of [
      `Plan: snapshot ${shop.name}\n`,
      'stop shop\n',
      short,
      `${shop.name}: done, deploy id-1`,
    ])
      expect(stdout).toContain(text);
  });

  test('have short names in problems and errors', async () => {
    const peer = peerArgs(await serve());
    expect((await covey(['app', 'show', shop.name, ...peer])).stdout).toContain(short);
    expect(await covey(['app', 'releases', shop.name, ...peer])).toMatchObject({
      exitCode: 72,
      stderr: `covey: ${short}\nStop shop with \`covey app destroy ${shop.name}\`.`,
    });
  });

  test('keep the full names with --json', async () => {
    const peer = peerArgs(await serve());
    expect((await covey(['app', 'show', 'shop', '--json', ...peer])).stdout).toContain(full);
    expect((await covey(['app', 'releases', 'shop', '--json', ...peer])).stderr).toContain(full);
  });
});
