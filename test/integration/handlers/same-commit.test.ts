import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { identify } from '../../../src/app/identity.ts';
import { deployDirectory } from '../../../src/app/record.ts';
import type { KvEntry } from '../../../src/consul/kv.ts';
import type { Performer } from '../../../src/engine/runner.ts';
import type { DeployRequest__Output } from '../../../src/generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../src/generated/covey/v1/Progress.ts';
import { createGit } from '../../../src/git/git.ts';
import { deployHandler } from '../../../src/handlers/apps/deploy/handler.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { fakeContext } from '../../support/context.ts';
import { fakePeers } from '../../support/peers.ts';
import { actionsWith, type StepFakes } from '../../support/steps.ts';

/** The URL that the operator passes. The simulated nodes read a local repository in its place. */
const REPO = 'https://git.example.com/hosting/shop';
const { name } = identify(REPO, 'master');
const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' } } as const;

let tempDir: string;
let work: string;
/** The commit that runs on n1, and the current head of the branch. */
let runningCommit: string;
let newestCommit: string;

const git = async (...args: string[]) => {
  const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  return (await runCommand('git', [...identity, ...args], { cwd: work })).stdout.trim();
};
const publish = async (text: string) => {
  await writeFile(path.join(work, 'release'), text);
  await git('add', '.');
  await git('commit', '-qm', text);
  return git('rev-parse', 'HEAD');
};
/** Returns the deploy root of a node. */
const rootOf = (node: string) => path.join(tempDir, node);

beforeEach(async () => {
  tempDir = await mkdtemp(path.join(tmpdir(), 'covey-same-commit-'));
  work = path.join(tempDir, 'work');
  for (const node of ['n1', 'n2']) await mkdir(rootOf(node));
  await runCommand('git', ['init', '-q', '-b', 'master', work]);
  runningCommit = await publish('one');
  const dir = deployDirectory(rootOf('n1'), name, { deploy_id: 'id-1', deploy_date: '' });
  await createGit({ allowFile: true }).checkout(`file://${work}`, 'master', null, dir);
  newestCommit = await publish('two');
});
afterEach(() => rm(tempDir, { recursive: true }));

/**
 * Simulates n1, which runs the app, and n2, to which it can move. Each node has real git and its
 * own deploy root. Docker is faked.
 */
function cluster({ architectureOfN2 = 'amd64', isKnown = true, isNew = false, away = false } = {}) {
  const record = {
    repo_url: REPO,
    branch: 'master',
    master: 'n1',
    deploy_id: 'id-1',
    ...(isKnown && { commit: runningCommit }),
  };
  const entry = { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: 7, createIndex: 1 };
  /** The content of the file `release` in each fetched release, prefixed with the node. */
  const read: string[] = [];
  /** The git operations that were called. */
  const gitCalls: string[] = [];
  const actionsOf = (node: string) => {
    const real = createGit({ allowFile: true });
    return actionsWith({
      git: {
        ...real,
        resolve: async (_: string, branch: string) => {
          gitCalls.push('resolve');
          if (away) throw new CoveyError('unavailable', 'no way to git');
          return real.resolve(`file://${work}`, branch);
        },
        checkout: async (_: string, branch: string, commit: string | null, dir: string) => {
          gitCalls.push('checkout');
          if (away) throw new CoveyError('unavailable', 'no way to git');
          return real.checkout(`file://${work}`, branch, commit, dir);
        },
      },
      copyReleaseFromNode: async (from: string, release: { folder: string }, dir: string) =>
        cp(path.join(rootOf(from), release.folder), dir, { recursive: true }),
      compose: {
        config: async (dir: string) => {
          read.push(`${node}: ${await readFile(path.join(dir, 'release'), 'utf8')}`);
          return { services: { web: {} } };
        },
      },
      engine: { containers: async () => [], volumes: async () => [] },
      store: {
        list: async () => [],
        provisional: async () => [],
        subvolumes: async () => new Map(),
        blockingLeftovers: async () => [],
      },
      host: { dockerDisk: async () => ({ root: '/var/lib/docker', free: 1e12 }) },
      cutover: { hold: 0 },
      deployRoot: rootOf(node),
      driver: 'ours',
    } as unknown as StepFakes);
  };
  const options = { ...call, report: () => undefined, mandate: { app: name, fence: 1, operation: 'o' } };
  /** Rewrites the directory of an action to the node's own deploy root. */
  const onNode = <T extends object>(node: string, action: T): T =>
    'folder' in action
      ? { ...action, folder: path.join(rootOf(node), path.basename(String(action.folder))) }
      : action;
  const performer: Performer = {
    run: async ({ node, action }) => actionsOf(node).run(onNode(node, action), options),
    undo: async ({ node, action }, result) => actionsOf(node).undo(onNode(node, action), result, options),
  };
  const deps = fakeContext({
    node: 'n1',
    logger: createLogger({ level: 'silent' }),
    kv: {
      list: async (prefix: string) => (prefix === 'app/' && !isNew ? [entry as KvEntry] : []),
      get: async () => undefined,
      transaction: async () => ({ ok: true, indexes: new Map() }),
    },
    acquire: async () => ({ ...call, fence: 1, guard: {}, release: async () => undefined }),
    members: async () => ['n1', 'n2'].map((node) => ({ name: node, address: '10.0.0.1', state: 'alive' })),
    performerFor: () => performer,
    peer: fakePeers({
      Hello: async (node: string) => ({ architecture: node === 'n2' ? architectureOfN2 : 'amd64' }),
    }),
    deployRoot: '/deploy',
    vault: { list: async () => new Map() },
    timeouts: { undo: 10_000, observe: 1_000, acknowledge: 1_000 },
  });
  return {
    read,
    gitCalls,
    /** Plans a move to n2 with n1 as the slave, and returns the step titles and the warnings. */
    move: async (sameCommit: boolean) => {
      const request = { repo: REPO, branch: 'master', master: 'n2', slave: 'n1', requestId: '', sameCommit };
      const flags = { update: false, wait: false, planOnly: true, fromReplica: false };
      const messages: Progress[] = [];
      for await (const each of deployHandler(deps)({ ...request, ...flags } as DeployRequest__Output, call))
        messages.push(each);
      return {
        titles: messages.flatMap(({ plan }) => plan?.steps?.map(({ title }) => title) ?? []),
        warnings: messages.flatMap(({ warning }) => warning || []),
      };
    },
  };
}

const fetchTitle = (commit: string) => `fetch commit ${commit.slice(0, 10)} from n2`;

it('a move deploys the head of the branch, or the running commit with --same-commit', async () => {
  const one = cluster();
  expect((await one.move(false)).titles).toContain(fetchTitle(newestCommit));
  expect(one.read).toEqual(['n2: two']);
  const other = cluster();
  expect((await other.move(true)).titles).toContain(fetchTitle(runningCommit));
  expect(other.read).toEqual(['n2: one']);
});

it('--same-commit copies the release from the old master, so it works if git is unreachable', async () => {
  const away = cluster({ away: true });
  const { titles, warnings } = await away.move(true);
  expect(titles).toContain(fetchTitle(runningCommit));
  expect([away.read, away.gitCalls]).toEqual([['n2: one'], []]);
  expect(warnings).toEqual([]);
});

it('--same-commit checks the commit out from git if no node has the release', async () => {
  await rm(rootOf('n1'), { recursive: true });
  const other = cluster();
  expect((await other.move(true)).titles).toContain(fetchTitle(runningCommit));
  expect([other.read, other.gitCalls]).toEqual([['n2: one'], ['checkout']]);
  await expect(cluster({ away: true }).move(true)).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('no way to git'),
  });
});

it('a move of an unchanged branch copies the release from the old master and discards local changes', async () => {
  await git('reset', '-q', '--hard', runningCommit);
  const dir = deployDirectory(rootOf('n1'), name, { deploy_id: 'id-1', deploy_date: '' });
  await writeFile(path.join(dir, 'release'), 'changed by a script');
  const other = cluster();
  expect((await other.move(false)).titles).toContain(fetchTitle(runningCommit));
  expect([other.read, other.gitCalls]).toEqual([['n2: one'], ['resolve']]);
});

it('--same-commit is rejected if the running commit is unknown or the app does not exist', async () => {
  await expect(cluster({ isKnown: false }).move(true)).rejects.toMatchObject({
    code: 'refused',
    message: `The running commit of ${name} is unknown, because another program wrote its record.`,
  });
  await expect(cluster({ isNew: true }).move(true)).rejects.toMatchObject({
    code: 'not-found',
    message: `There is no app ${name}, so it has no running commit.`,
  });
});

it('a move is rejected if the new master has another CPU architecture than its slave', async () => {
  await expect(cluster({ architectureOfN2: 'arm64' }).move(true)).rejects.toMatchObject({
    code: 'refused',
    message: 'The replica n1 (amd64) cannot run the images of the master n2 (arm64).',
  });
});
