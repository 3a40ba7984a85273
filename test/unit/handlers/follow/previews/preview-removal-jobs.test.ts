import { expect, it, vi } from 'vitest';
import { type Follow, parseFollow } from '../../../../../src/app/follow.ts';
import { type ClusterView, readApp } from '../../../../../src/cluster/view.ts';
import {
  type PreviewRemovalDeps,
  previewRemovalJobs,
} from '../../../../../src/handlers/follow/previews/preview-removal-jobs.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { sleep } from '../../../../../src/lib/sleep.ts';
import { createWatched } from '../../../../../src/lib/watched.ts';
import { startSchedule } from '../../../../support/schedule.ts';

const app = (name: string, branch: string, until?: number, master = 'node1', fields = {}) => {
  const previewSettings = until !== undefined && { trial: { of: 'shop', label: branch, hosts: {}, until } };
  return readApp(
    name,
    JSON.stringify({
      repo_url: 'r',
      branch,
      master,
      volumes: [`${name}_data`],
      ...previewSettings,
      ...fields,
    }),
    1,
  );
};
const view: ClusterView = {
  apps: [
    app('shop', 'master'),
    ...[app('over', 'over', 1), app('gone', 'gone', 0), app('there', 'there', Date.now() + 9e9)],
    app('elsewhere', 'over', 1, 'node2'),
    // No test may find this copy from a backup destroyed, although its branch is deleted.
    app('restored', 'gone', 0, 'node1', { restored_from: 'shop' }),
  ],
  maintenance: new Set(),
  members: [],
};

/** Returns the follow record of the previewed app. */
const follow = (requests: readonly object[]) =>
  parseFollow('shop', JSON.stringify({ by: 'alice', role: 'operator', requests }));

function start(branches: readonly string[], clockProblem: string | null = null, every = 20) {
  const follows = createWatched<ReadonlyMap<string, Follow>>(new Map());
  const destroyed: string[] = [];
  const resolved: string[] = [];
  const store = {
    snapshots: async (volume: string) => [{ name: `${volume}@1` }],
  } as unknown as PreviewRemovalDeps['store'];
  const kind = previewRemovalJobs({
    node: 'node1',
    follows,
    store,
    checkClock: () => clockProblem,
    logger: createLogger({ level: 'silent' }),
    git: {
      resolve: async (_, branch) => {
        resolved.push(branch);
        if (branches.includes(branch)) return 'c';
        throw new CoveyError('not-found', `no ${branch}`);
      },
    },
    destroy: async function* ({ branch }) {
      destroyed.push(branch);
      yield {};
      // The record disappears before the destroy has finished.
      currentView = { ...currentView, apps: currentView.apps.filter(({ name }) => name !== branch) };
      schedule.change(currentView);
      await sleep(20, new AbortController().signal);
    },
    times: { every, retry: { first: 10, longest: 20 } },
  });
  let currentView = view;
  const schedule = startSchedule([kind], view);
  return { ...schedule, destroyed, resolved, follows };
}

it("removes this master's previews that have expired or lost their branch", async () => {
  const { destroyed } = start(['master', 'there', 'over']);
  await vi.waitFor(() => expect(destroyed.toSorted()).toEqual(['gone', 'over']));
});

it('does not treat a branch as deleted if the repository is unreadable', async () => {
  const { destroyed, resolved } = start([]);
  await vi.waitFor(() => expect(resolved.length).toBeGreaterThan(6));
  expect(destroyed).toEqual(['over']);
});

it('does not remove an expired preview while the clock is suspect', async () => {
  const { destroyed, resolved } = start(['master', 'there', 'over'], 'it is a year ahead');
  await vi.waitFor(() => expect(destroyed).toEqual(['gone']));
  await vi.waitFor(() => expect(resolved.length).toBeGreaterThan(6));
  expect(destroyed).toEqual(['gone']);
});

it('removes a preview immediately when its merge request is closed, even if the clock is suspect', async () => {
  const { destroyed, follows } = start(['master', 'there', 'over', 'gone'], 'it is a year ahead', 3_600_000);
  const [preview] = view.apps.flatMap((each) =>
    each.name === 'there' && 'record' in each && each.record.trial ? [each.record.trial] : [],
  );
  const request = { number: 7, branch: 'there', commit: 'a', changed: 1, until: preview?.until };
  const reportRequest = (isOpen: boolean) =>
    follows.set(new Map([['shop', follow([{ ...request, isOpen }])]]));
  reportRequest(true);
  reportRequest(false);
  await vi.waitFor(() => expect(destroyed).toEqual(['there']));
});
