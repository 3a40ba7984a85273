import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { identify } from '../../../src/app/identity.ts';
import { deployFolder } from '../../../src/app/record.ts';
import type { KvEntry } from '../../../src/consul/kv.ts';
import type { Performer } from '../../../src/engine/runner.ts';
import type { DeployRequest__Output } from '../../../src/generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../src/generated/covey/v1/Progress.ts';
import { makeGit } from '../../../src/git/git.ts';
import { deploy } from '../../../src/handlers/apps/deploy/handler.ts';
import type { Deps } from '../../../src/handlers/deps.ts';
import { run } from '../../../src/lib/command.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { fakePeers } from '../../support/peers.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';

/** What operators give; on nodes that are allowed to, git reads it from this machine's disk. */
const REPO = 'https://git.example.com/hosting/shop';
const { name } = identify(REPO, 'master');
const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' } } as const;

let folder: string;
let work: string;
/** The commit that runs on n1, and the one that the branch has by now. */
let runs: string;
let newest: string;

const git = async (...args: string[]) => {
  const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  return (await run('git', [...identity, ...args], { cwd: work })).stdout.trim();
};
const publish = async (text: string) => {
  await writeFile(path.join(work, 'release'), text);
  await git('add', '.');
  await git('commit', '-qm', text);
  return git('rev-parse', 'HEAD');
};
/** The deploy root of a node. */
const rootOf = (node: string) => path.join(folder, node);

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'covey-same-commit-'));
  work = path.join(folder, 'work');
  for (const node of ['n1', 'n2']) await mkdir(rootOf(node));
  await run('git', ['init', '-q', '-b', 'master', work]);
  runs = await publish('one');
  const dir = deployFolder(rootOf('n1'), name, { deploy_id: 'id-1', deploy_date: '' });
  await makeGit({ allowFile: true }).checkout(`file://${work}`, 'master', null, dir);
  newest = await publish('two');
});
afterEach(() => rm(folder, { recursive: true }));

/**
 * The app on n1, and n2 to which it may go; each with git and a deploy root of its own. What Docker
 * does is made up.
 */
function cluster({ architectureOfN2 = 'amd64', isKnown = true, isNew = false, away = false } = {}) {
  const record = {
    repo_url: REPO,
    branch: 'master',
    master: 'n1',
    deploy_id: 'id-1',
    ...(isKnown && { commit: runs }),
  };
  const entry = { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: 7, createIndex: 1 };
  /** What the release that was fetched says of itself, by the node. */
  const read: string[] = [];
  /** What git was asked for. */
  const asked: string[] = [];
  const actionsOf = (node: string) => {
    const real = makeGit({ allowFile: true });
    return actionsWith({
      git: {
        ...real,
        resolve: async (_: string, branch: string) => {
          asked.push('resolve');
          if (away) throw new CoveyError('unavailable', 'no way to git');
          return real.resolve(`file://${work}`, branch);
        },
        checkout: async (_: string, branch: string, wanted: string | null, dir: string) => {
          asked.push('checkout');
          if (away) throw new CoveyError('unavailable', 'no way to git');
          return real.checkout(`file://${work}`, branch, wanted, dir);
        },
      },
      takeRelease: async (from: string, about: { folder: string }, dir: string) =>
        cp(path.join(rootOf(from), about.folder), dir, { recursive: true }),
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
        troubles: async () => [],
      },
      host: { dockerDisk: async () => ({ root: '/var/lib/docker', free: 1e12 }) },
      cutover: { hold: 0 },
      deployRoot: rootOf(node),
      driver: 'ours',
    } as unknown as StepFakes);
  };
  const options = { ...call, report: () => undefined, mandate: { app: name, fence: 1, operation: 'o' } };
  /** Each node has its own root; here they lie side by side. */
  const there = <T extends object>(node: string, action: T): T =>
    'folder' in action
      ? { ...action, folder: path.join(rootOf(node), path.basename(String(action.folder))) }
      : action;
  const performer: Performer = {
    run: async ({ node, action }) => actionsOf(node).run(there(node, action), options),
    undo: async ({ node, action }, result) => actionsOf(node).undo(there(node, action), result, options),
  };
  const deps = {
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
    bounds: { undo: 10_000, observe: 1_000, acknowledge: 1_000 },
  } as unknown as Deps;
  return {
    read,
    asked,
    /** The plan of a move to n2, with n1 as its slave, and what was said before. */
    move: async (sameCommit: boolean) => {
      const request = { repo: REPO, branch: 'master', master: 'n2', slave: 'n1', requestId: '', sameCommit };
      const how = { update: false, wait: false, planOnly: true, fromReplica: false };
      const messages: Progress[] = [];
      for await (const each of deploy(deps)({ ...request, ...how } as DeployRequest__Output, call))
        messages.push(each);
      return {
        titles: messages.flatMap(({ plan }) => plan?.steps?.map(({ title }) => title) ?? []),
        warnings: messages.flatMap(({ warning }) => warning || []),
      };
    },
  };
}

const fetches = (commit: string) => `fetch commit ${commit.slice(0, 10)} from n2`;

it('a move takes the newest commit of the branch, or the one that runs', async () => {
  const one = cluster();
  expect((await one.move(false)).titles).toContain(fetches(newest));
  expect(one.read).toEqual(['n2: two']);
  const other = cluster();
  expect((await other.move(true)).titles).toContain(fetches(runs));
  expect(other.read).toEqual(['n2: one']);
});

it('the commit that runs comes from the old master, and git is not asked, which may be away', async () => {
  const away = cluster({ away: true });
  const { titles, warnings } = await away.move(true);
  expect(titles).toContain(fetches(runs));
  expect([away.read, away.asked]).toEqual([['n2: one'], []]);
  expect(warnings).toEqual([]);
});

it('comes from git where no node has it any more', async () => {
  await rm(rootOf('n1'), { recursive: true });
  const other = cluster();
  expect((await other.move(true)).titles).toContain(fetches(runs));
  expect([other.read, other.asked]).toEqual([['n2: one'], ['checkout']]);
  await expect(cluster({ away: true }).move(true)).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('no way to git'),
  });
});

it('a move of what the branch still has takes it from the old master too, as its commit has it', async () => {
  await git('reset', '-q', '--hard', runs);
  const dir = deployFolder(rootOf('n1'), name, { deploy_id: 'id-1', deploy_date: '' });
  await writeFile(path.join(dir, 'release'), 'changed by a script');
  const other = cluster();
  expect((await other.move(false)).titles).toContain(fetches(runs));
  expect([other.read, other.asked]).toEqual([['n2: one'], ['resolve']]);
});

it('is refused where nobody knows which commit runs', async () => {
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
    message: 'The slave n1 (amd64) cannot run the images of the master n2 (arm64).',
  });
});
