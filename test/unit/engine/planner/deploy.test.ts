import { describe, expect, it } from 'vitest';
import { emitPlan } from '../../../../src/engine/operations/progress.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import { actionOf, type Case, identity, ids, plan, release } from './cases.ts';

const FRONT = ['build@n1', 'check@n1'];

const RUN = ['start@n1', 'health@n1', 'register@n1', 'commit@n4', 'acknowledge@n4'];
describe('a deploy plan', () => {
  it.each<[string, Case, string[]]>([
    ['a new app', { after: { master: 'n1' } }, [...FRONT, ...RUN]],
    [
      'a new app with volumes, which needs no snapshot',
      { after: { master: 'n1', volumes: ['data'] } },
      [...FRONT, ...RUN],
    ],
    [
      'a new app with a replica',
      { after: { master: 'n1', slave: 'n2' } },
      ['fetch@n2', ...FRONT, ...RUN, 'build-ready@n2'],
    ],
    [
      'a redeploy without volumes',
      { before: { master: 'n1' }, after: { master: 'n1' } },
      [...FRONT, 'stop@n1', ...RUN, 'clear@n1'],
    ],
    [
      'a redeploy with volumes',
      { before: { master: 'n1', volumes: ['data'] }, after: { master: 'n1', volumes: ['data'] } },
      [...FRONT, 'stop@n1', 'snapshot@n1', ...RUN, 'clear@n1'],
    ],
    [
      'a redeploy with the same replica',
      { before: { master: 'n1', slave: 'n2' }, after: { master: 'n1', slave: 'n2' } },
      ['fetch@n2', ...FRONT, 'stop@n1', ...RUN, 'clear@n1', 'clear@n2', 'build-ready@n2'],
    ],
    [
      'a redeploy that adds a replica',
      { before: { master: 'n1' }, after: { master: 'n1', slave: 'n2' } },
      ['fetch@n2', ...FRONT, 'stop@n1', ...RUN, 'clear@n1', 'build-ready@n2'],
    ],
    [
      'a redeploy that changes the replica',
      { before: { master: 'n1', slave: 'n2' }, after: { master: 'n1', slave: 'n3' } },
      ['fetch@n3', ...FRONT, 'stop@n1', ...RUN, 'clear@n1', 'clear@n2', 'build-ready@n3'],
    ],
    [
      'a redeploy that drops the replica',
      { before: { master: 'n1', slave: 'n2' }, after: { master: 'n1' } },
      [...FRONT, 'stop@n1', ...RUN, 'clear@n1', 'clear@n2'],
    ],
    [
      'a redeploy that drops a dead replica',
      { before: { master: 'n1', slave: 'n2' }, after: { master: 'n1' }, live: ['n1', 'n4'] },
      [...FRONT, 'stop@n1', ...RUN, 'clear@n1'],
    ],
    [
      'a redeploy that adds volumes',
      { before: { master: 'n1' }, after: { master: 'n1', volumes: ['data'] } },
      [...FRONT, 'stop@n1', 'snapshot@n1', ...RUN, 'clear@n1'],
    ],
    [
      'a redeploy that drops volumes',
      { before: { master: 'n1', volumes: ['data'] }, after: { master: 'n1' } },
      [...FRONT, 'stop@n1', 'snapshot@n1', ...RUN, 'clear@n1'],
    ],
    [
      'a move that swaps master and replica',
      {
        before: { master: 'n1', slave: 'n2', volumes: ['d'] },
        after: { master: 'n2', slave: 'n1', volumes: ['d'] },
      },
      [
        'fetch@n1',
        'build@n2',
        'check@n2',
        'send-first@n1',
        'create@n2',
        'stop@n1',
        'send@n1',
        'adopt@n2',
        'register@n1',
        'start@n2',
        'health@n2',
        'register@n2',
        'commit@n4',
        'acknowledge@n4',
        'clear@n2',
        'clear@n1',
        'build-ready@n1',
      ],
    ],
    [
      'a move to a third node without a replica',
      { before: { master: 'n1', slave: 'n2', volumes: ['d'] }, after: { master: 'n3', volumes: ['d'] } },
      [
        'build@n3',
        'check@n3',
        'send-first@n1',
        'create@n3',
        'stop@n1',
        'send@n1',
        'adopt@n3',
        'register@n1',
        'start@n3',
        'health@n3',
        'register@n3',
        'commit@n4',
        'acknowledge@n4',
        'clear@n3',
        'clear@n1',
        'clear@n2',
      ],
    ],
    [
      'a move of an app without data',
      { before: { master: 'n1' }, after: { master: 'n2' } },
      [
        'build@n2',
        'check@n2',
        'create@n2',
        'stop@n1',
        'register@n1',
        'start@n2',
        'health@n2',
        'register@n2',
        'commit@n4',
        'acknowledge@n4',
        'clear@n2',
        'clear@n1',
      ],
    ],
    [
      'update.sh, which runs between the snapshots and the start',
      { before: { master: 'n1', volumes: ['d'] }, after: { master: 'n1', volumes: ['d'] }, update: true },
      [...FRONT, 'stop@n1', 'snapshot@n1', 'script@n1', ...RUN, 'clear@n1'],
    ],
    [
      'a request for update.sh if the release has none',
      { after: { master: 'n1' }, update: true, script: false },
      [...FRONT, ...RUN],
    ],
  ])('has the expected steps for %s', (_, each, expected) => {
    expect(ids(plan(each))).toEqual(expected);
  });

  it('has the same steps if the master is the coordinator', () => {
    expect(ids(plan({ after: { master: 'n1' }, coordinator: 'n1' }))).toEqual(
      [...FRONT, ...RUN].map((id) => id.replace('n4', 'n1')),
    );
  });

  it('tells the old master of a move which of its volumes the new master has', () => {
    const move = plan({
      before: { master: 'n1', slave: 'n2', volumes: ['kept', 'dropped'] },
      after: { master: 'n2', slave: 'n1', volumes: ['kept'] },
    });
    expect(actionOf(move, 'clear@n1')).toMatchObject({ moved: [`${identity.project}_kept`] });
    expect(actionOf(move, 'clear@n2')).not.toHaveProperty('moved');
  });

  it('lets the slave fetch exactly the commit that was inspected', () => {
    expect(actionOf(plan({ after: { master: 'n1', slave: 'n2' } }), 'fetch@n2')).toMatchObject({
      repo: identity.repoUrl,
      branch: 'master',
      commit: '0123456789abcdef',
      folder: `/deploy/${identity.name}-new`,
    });
  });

  it('stops the previous release in its own directory, and records its images', () => {
    expect(actionOf(plan({ before: { master: 'n1' }, after: { master: 'n1' } }), 'stop@n1')).toEqual({
      kind: 'stop',
      folder: `/deploy/${identity.name}-old`,
      project: identity.project,
      images: { 'foo:latest': 'sha256:1' },
      running: true,
    });
  });

  it.each([
    ['a redeploy', { master: 'n1', slave: 'n2' }],
    ['a swap of master and replica', { master: 'n2', slave: 'n1' }],
    ['a new app', undefined],
  ])("lets the slave fetch the release's commit from the master in case of %s", (_label, before) => {
    const all = plan({ ...(before ? { before } : {}), after: { master: 'n1', slave: 'n2' } });
    const { commit } = release({ master: 'n1' });
    expect(actionOf(all, 'fetch@n2')).toMatchObject({ from: 'n1', commit });
    expect(all.steps.find(({ id }) => id === 'fetch@n2')?.title).toBe('fetch commit 0123456789 from n1');
    expect(all.steps.filter(({ action }) => action.kind === 'fetch')).toHaveLength(1);
  });

  it('is called a move only if the master changes, and remains a deploy in the API', () => {
    const moved = plan({ before: { master: 'n1' }, after: { master: 'n2' } });
    expect(moved).toMatchObject({ operation: 'deploy', purpose: 'move', newMaster: 'n2' });
    expect(plan({ before: { master: 'n1' }, after: { master: 'n1' } }).purpose).toBeUndefined();
    expect(plan({ after: { master: 'n1' } }).purpose).toBeUndefined();
  });

  it('names the commit of the new release and that of the running one', () => {
    const [commit, runningCommit] = ['a'.repeat(40), 'b'.repeat(40)];
    const moved = plan({ before: { master: 'n1', commit: runningCommit }, after: { master: 'n2', commit } });
    const sent: Progress[] = [];
    emitPlan((progress) => sent.push(progress), moved);
    expect(sent).toMatchObject([{ plan: { commit, runningCommit } }]);
  });

  it('passes the repository and the branch to update.sh', () => {
    expect(actionOf(plan({ after: { master: 'n1' }, update: true }), 'script@n1')).toMatchObject({
      script: 'update.sh',
      args: ['-r', identity.repoUrl, '-b', 'master'],
    });
  });
});
