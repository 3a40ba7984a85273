import { appendFile, mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { onTestFinished } from 'vitest';
import { parseAccessData } from '../../../../src/access/authenticate.ts';
import type { Binding } from '../../../../src/access/binding.ts';
import { authenticateDelegator } from '../../../../src/access/delegation.ts';
import { parseFollow } from '../../../../src/app/follow.ts';
import { parseOperations } from '../../../../src/app/history.ts';
import { MAINTENANCE_PREFIX, OPERATIONS_PREFIX } from '../../../../src/app/keys.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { type ClusterView, readApp } from '../../../../src/cluster/view.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import type { FollowRequest__Output } from '../../../../src/generated/covey/v1/FollowRequest.ts';
import { createGit } from '../../../../src/git/git.ts';
import { guardClusterHandlers } from '../../../../src/handlers/access/guard.ts';
import { deployHandler } from '../../../../src/handlers/apps/deploy/handler.ts';
import { branchPollJobs } from '../../../../src/handlers/follow/branch-poll-jobs.ts';
import { followHandler } from '../../../../src/handlers/follow/follow.ts';
import { createFollowWatcher } from '../../../../src/handlers/follow/follow-watcher.ts';
import type { CommitStatusFailure } from '../../../../src/handlers/follow/status-sender.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import type { RpcHandlers } from '../../../../src/rpc/handler.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { ACCESS_RULES } from '../../../support/access-rules.ts';
import { kv } from '../../../support/consul-fixture.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { pathOutsideStore } from '../../../support/store-fixture.ts';
import { call, cluster, name, REPO } from '../apps/rollback-cluster.ts';

const tenant = { role: 'tenant', limits: { repositories: ['git.example.com/*'] } };

/** A running web container that Docker restarts when it exits. */
export const web = { state: 'running', exitCode: 0, oneOff: false, restartable: true, alwaysRestarted: true };

/**
 * Sets up the app of `cluster` with a real git repository, which its master n1 polls. In the
 * result, `poll` runs one scheduled poll, `kept` returns the stored follow state, and `statuses`
 * collects the commit statuses sent to the git server.
 */
export async function followedApp() {
  for (const key of ['app/', 'covey/', MAINTENANCE_PREFIX])
    for (const { key: each } of await kv.list(key)) await kv.remove(each);
  const app = cluster();
  const directory = pathOutsideStore('followed');
  await mkdir(directory);
  const git = async (...args: string[]) => {
    const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
    return (await runCommand('git', [...identity, ...args], { cwd: directory })).stdout.trim();
  };
  await git('init', '-q', '-b', 'master');
  const config = `${directory}.gitconfig`;
  await writeFile(config, `[url "file://${directory}"]\n\tinsteadOf = ${REPO}\n`);

  const users: Record<string, string> = { anna: JSON.stringify(tenant) };
  const bindings = new Map<string, Binding>();
  const settings = {
    issuer: 'https://id.example.com',
    roles: { devs: 'operator', guests: 'viewer' },
  } as const;
  const containers: (typeof web)[] = [{ ...web }];
  const statuses: string[][] = [];
  /** How the git server responds to a commit status. */
  const server: { failure?: CommitStatusFailure | undefined; onStatus?: () => void } = {};
  const logger = createLogger({ level: 'silent' });
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  const follows = createFollowWatcher({ kv, changed: createWatched<void>(undefined), logger });
  void follows.run(stopping.signal);
  const Cluster = guardClusterHandlers(
    { Deploy: deployHandler(app.deps) } as unknown as RpcHandlers['Cluster'],
    {
      kv,
      memory: fakeMemory({}),
      rules: ACCESS_RULES,
      methods: clusterMethods,
    },
  );
  const kind = branchPollJobs({
    node: 'n1',
    kv,
    follows,
    logger,
    git: createGit({ allowFile: true, env: { GIT_CONFIG_GLOBAL: config } }),
    engine: { containers: async () => containers as unknown as Container[] },
    authenticateDelegator: (delegator) => {
      const logins = { bindings, settings, defaultSignInAt: Date.now() };
      return authenticateDelegator(parseAccessData({ users, tokens: {} }), logins, delegator, Date.now());
    },
    deploy: Cluster.Deploy,
    sendStatus: async (_, { commit, state, text }) => {
      statuses.push([commit, state, text]);
      server.onStatus?.();
      return server.failure;
    },
  });
  const record = async () => parseRecord(name, (await kv.get(`app/${name}`))?.value ?? '');
  const kept = async () => parseFollow(name, (await kv.get(`covey/follow/${name}`))?.value ?? '');
  const view = async (): Promise<ClusterView> => {
    const apps = (await kv.list('app/')).map(({ key, value, modifyIndex }) =>
      readApp(key.slice('app/'.length), value, modifyIndex),
    );
    return { apps, maintenance: new Set(), members: [] };
  };

  return {
    app,
    users,
    bindings,
    containers,
    statuses,
    server,
    git,
    kind,
    view,
    record,
    kept,
    follows,
    /** Creates a commit, which nodes get from then on when they fetch the branch. */
    push: async (text: string) => {
      await appendFile(path.join(directory, 'file'), `${text}\n`);
      await git('add', '--all');
      await git('commit', '-qm', text);
      app.world.head = await git('rev-parse', 'HEAD');
      return app.world.head;
    },
    deploy: (caller = call.caller as Parameters<RpcHandlers['Cluster']['Deploy']>[1]['caller']) => {
      const request = { repo: REPO, branch: 'master', master: 'n1', slave: 'n2', requestId: '' };
      const flags = {
        update: false,
        wait: false,
        planOnly: false,
        fromReplica: false,
        sameCommit: false,
        newestImages: false,
        noSlave: false,
        discardWrites: false,
        convertDatabases: false,
        trial: null,
      };
      return Array.fromAsync(Cluster.Deploy({ ...request, ...flags }, { ...call, caller }));
    },
    follow: async (overrides: Partial<FollowRequest__Output> = {}, caller = call.caller as object) => {
      const request = {
        app: name,
        off: false,
        notBetween: '',
        zone: '',
        webhook: false,
        asDeclared: false,
        trials: '',
        report: '',
        reportOtherHost: false,
        ...overrides,
      };
      const context = { ...call, caller: caller as typeof call.caller };
      const reply = await followHandler({ ...app.deps, port: 7700 })(request, context);
      const { asked: since = 0 } = request.off ? {} : await kept();
      for await (const all of follows.changes(call.signal)) if ((all.get(name)?.asked ?? 0) === since) break;
      return reply;
    },
    poll: async () => {
      const [job] = await kind.jobs(await view());
      return await job?.run(call.signal);
    },
    /** Returns the app's operations with their outcomes. */
    history: async () => {
      const key = `${OPERATIONS_PREFIX}${name}`;
      const all = parseOperations(key, (await kv.get(key))?.value ?? '');
      return all.map(({ operation, by, outcome }) => `${operation} by ${by}: ${outcome}`);
    },
  };
}
