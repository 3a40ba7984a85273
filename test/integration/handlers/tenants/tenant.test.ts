import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { limitsSchema, type Tenant, tenantNetworkOf } from '../../../../src/access/people.ts';
import { identify } from '../../../../src/app/identity.ts';
import { APP_PREFIX } from '../../../../src/app/keys.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { loadRecords } from '../../../../src/cluster/records.ts';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { type Container, createDockerEngine } from '../../../../src/docker/engine.ts';
import { joinObservers } from '../../../../src/engine/operations/log.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import type { DeployRequest__Output } from '../../../../src/generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import { createGit } from '../../../../src/git/git.ts';
import { deployHandler } from '../../../../src/handlers/apps/deploy/handler.ts';
import { createManagedNetworks } from '../../../../src/handlers/tenants/managed-networks.ts';
import { createNodeTenants } from '../../../../src/handlers/tenants/node-tenants.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { fakeContext } from '../../../support/context.ts';
import { buildx, dockerTools, linkTenantPlugins, TINY_IMAGE } from '../../../support/docker-tools.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakePeers } from '../../../support/peers.ts';
import { SUBNETS_FROM_POOLS } from '../../../support/proxy-subnets.ts';
import { actionsWith, type StepFakes } from '../../../support/steps.ts';
import { pathOutsideStore, store, useStore } from '../../../support/store-fixture.ts';

useStore();
// The test builds images and starts and stops containers, possibly on a busy two-core machine.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const suffix = crypto.randomUUID().slice(0, 5);
const caddy = `covey-test-${suffix}-caddy`;
const limits = limitsSchema.parse({ repositories: ['git.example.com/*'], cpus: 2, memory: 2 ** 30 });
const anna: Tenant = { name: `anna-${suffix}`, limits };
const REPO = `https://git.example.com/shop${suffix}`;
const { name, project } = identify(REPO, 'master');
const { signal } = new AbortController();
// The local Docker may be too old for tenant builds, so fake its version. strict-build.test.ts uses
// a newer one.
const engine = { ...createDockerEngine(), version: async () => ({ version: '26.1.5', api: '1.45' }) };
const stack = new AsyncDisposableStack();
let dockerConfig: string;
let builder: string;

beforeAll(async () => {
  ({ dockerConfig } = await dockerTools());
  builder = await buildx();
  await linkTenantPlugins(dockerConfig, anna.name);
  await runCommand('docker', ['run', '--detach', '--name', caddy, TINY_IMAGE, '/bin/sleep', '3600']);
  stack.defer(() => engine.removeNetwork(tenantNetworkOf(anna.name)));
  stack.defer(() => engine.removeContainer(caddy, { force: true }));
  stack.defer(async () => {
    for (const { id } of await engine.containers({ project }))
      await engine.removeContainer(id, { force: true });
    for (const image of await engine.imageNames(`covey-kept/${project}`)) await engine.untagImage(image);
    await engine.removeNetworks(project);
  });
});
afterAll(() => stack.disposeAsync());

/**
 * Creates a git repository for the URL `REPO`, which contains the tiny image's file system as
 * `root.tar`.
 */
async function openRepository(directory: string) {
  await mkdir(directory);
  const git = (...args: string[]) =>
    runCommand('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], { cwd: directory });
  await git('init', '-q', '-b', 'master');
  await runCommand('docker', ['export', '--output', path.join(directory, 'root.tar'), caddy]);
  const config = `${directory}.gitconfig`;
  await writeFile(config, `[url "file://${directory}"]\n\tinsteadOf = ${REPO}\n`);
  return {
    config,
    commit: async (files: Readonly<Record<string, string>>) => {
      for (const [file, text] of Object.entries(files)) await writeFile(path.join(directory, file), text);
      await git('add', '--all');
      await git('commit', '-qm', 'a');
      return (await git('rev-parse', 'HEAD')).stdout;
    },
  };
}

/** Creates one node with the real steps, Docker and git. Consul and the proxies are fakes. */
function openNode(gitConfig: string) {
  const kv = fakeKv();
  kv.write(`covey/users/${anna.name}`, JSON.stringify({ role: 'tenant', limits }));
  const logger = createLogger({ level: 'silent' });
  const networks = createManagedNetworks({ engine, caddy, subnets: SUBNETS_FROM_POOLS, logger });
  const view = () => {
    const entries = [...kv.entries.values()].filter(({ key }) => key === `${APP_PREFIX}${name}`);
    const record = entries.map(({ value }) => ({ name, index: 1, record: parseRecord(name, value) }));
    return { apps: record } as unknown as ClusterView;
  };
  const containers = createWatched<readonly Container[]>([]);
  const done: string[] = [];
  const actions = actionsWith({
    engine,
    store,
    deployRoot: store.root,
    driver: 'ours',
    dockerConfig,
    caddyContainer: caddy,
    git: createGit({ allowFile: true, env: { GIT_CONFIG_GLOBAL: gitConfig } }),
    compose: createCompose({ dockerConfig, joinNetwork: networks.join, buildx: builder }),
    tenants: createNodeTenants({ kv, view, containers, engine, networks, logger }),
    registration: {
      registered: async () => [],
      register: async () => undefined,
      deregister: async () => undefined,
    },
    checkRoutes: async () => undefined,
    host: { dockerDisk: async () => ({ root: '/', free: 1e12 }), haproxySockets: async () => new Set() },
    health: { timeout: 60_000, steady: 500 },
    cutover: { hold: 0, drain: 0 },
    standIn: async () => undefined,
    caddyRequests: async () => [],
    proxiesIdle: async () => undefined,
  } as unknown as StepFakes);
  const actionOptions = (until: AbortSignal) => ({
    signal: until,
    report: () => undefined,
    mandate: { app: name, fence: 1, operation: 'o' },
  });
  const performer: Performer = {
    run: async ({ action }, options) => {
      done.push(action.kind);
      return actions.run(action, actionOptions(options.signal));
    },
    undo: async ({ action }, result, options) => actions.undo(action, result, actionOptions(options.signal)),
  };
  const deps = fakeContext({
    node: 'n1',
    kv,
    logger,
    deployRoot: store.root,
    observer: joinObservers([], logger),
    vault: { list: async () => new Map() },
    acquire: async () => {
      const guard = { op: 'check-not-exists', key: 'x' };
      return { signal, fence: 1, guard, release: async () => undefined };
    },
    members: async () => [{ name: 'n1', address: '10.0.0.1', state: 'alive', server: true }],
    performerFor: () => performer,
    peer: fakePeers(),
    faults: { reach: async () => undefined },
    timeouts: { undo: 60_000, observe: 1_000, acknowledge: 1_000, hold: 1_000 },
  });
  return {
    record: async () => (await loadRecords(kv, signal)).readable[0]?.record,
    /** Deploys the app, and returns the kinds of the steps that ran. */
    deploy: async (tenant: Tenant | undefined, update: boolean): Promise<string[]> => {
      done.length = 0;
      const request = {
        repo: REPO,
        branch: 'master',
        master: 'n1',
        slave: '',
        requestId: '',
        update,
        fromReplica: false,
        sameCommit: false,
        wait: false,
        planOnly: false,
      } as DeployRequest__Output;
      const caller = {
        name: tenant?.name ?? 'operator',
        role: tenant ? 'tenant' : 'operator',
        tenant,
      } as const;
      const progress: Progress[] = [];
      for await (const each of deployHandler(deps)(request, { signal, caller }))
        progress.push(each as Progress);
      return [...done];
    },
  };
}

const service = (network: string) =>
  `{build: ., command: [/bin/sleep, "3600"], stop_grace_period: 0s, networks: [${network}]}`;
const composeFile = (more = '') => `
x-covey: {scripts: web}
services:
  web: ${service('cluster_default')}
  worker: ${service('back')}
${more}networks: {cluster_default: {external: true}, back: {}}
`;

it("a tenant's app stays within its limits when the tenant or an operator redeploys it", async () => {
  const repository = await openRepository(pathOutsideStore('repository'));
  stack.defer(() => rm(pathOutsideStore('repository'), { recursive: true, force: true }));
  const node = openNode(repository.config);
  const readScriptOutput = async () =>
    (await runCommand('docker', ['exec', `${project}-web-1`, 'cat', '/made'])).stdout;
  const expectWithinLimits = async () => {
    const containers = await engine.containers({ project });
    expect(containers.map(({ service: of, state }) => `${of} ${state}`).toSorted()).toEqual([
      'web running',
      'worker running',
    ]);
    for (const { id, service: of, networks } of containers) {
      expect(Object.keys(networks)).toEqual([of === 'web' ? tenantNetworkOf(anna.name) : `${project}_back`]);
      const { stdout } = await runCommand('docker', ['inspect', '--format', '{{.HostConfig.Memory}}', id]);
      expect(stdout).toBe(`${2 ** 29}`);
    }
  };
  const script = 'echo "$0 of $2" > /made\n';
  const first = await repository.commit({
    'compose.yaml': composeFile(),
    Dockerfile: 'FROM scratch\nADD root.tar /\n',
    'update.sh': script,
  });
  expect(await node.deploy(anna, true)).toEqual(
    expect.arrayContaining(['admit', 'build', 'start', 'inside']),
  );
  expect(await node.record()).toMatchObject({
    owner: anna.name,
    commit: first,
    takes: { cpus: 2, memory: 2 ** 30 },
  });
  expect(await readScriptOutput()).toBe(`update.sh of ${REPO}`);
  await expectWithinLimits();

  for (const [tenant, update, kinds] of [
    // No container has to stop first, so this is a start-first deploy.
    [anna, false, ['admit', 'beside', 'retire']],
    [undefined, true, ['admit', 'stop', 'start', 'inside']],
  ] as const) {
    const commit = await repository.commit({ version: `${update}` });
    expect(await node.deploy(tenant, update)).toEqual(expect.arrayContaining([...kinds]));
    expect(await node.record()).toMatchObject({ owner: anna.name, commit });
    await expectWithinLimits();
  }
  expect(await readScriptOutput()).toBe(`update.sh of ${REPO}`);

  const before = await engine.containers({ project });
  await repository.commit({ 'compose.yaml': composeFile('  bad: {image: "nginx:1", privileged: true}\n') });
  for (const tenant of [anna, undefined])
    await expect(node.deploy(tenant, true)).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringContaining('service bad: privileged'),
    });
  expect((await engine.containers({ project })).map(({ id }) => id)).toEqual(before.map(({ id }) => id));
});
