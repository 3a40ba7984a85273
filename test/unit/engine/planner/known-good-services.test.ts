import { describe, expect, it } from 'vitest';
import type { Plan } from '../../../../src/engine/plan.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import type { DeployInput } from '../../../../src/engine/planner/deploy-input.ts';
import { planMigrate } from '../../../../src/engine/planner/migrate.ts';
import { planRestore } from '../../../../src/engine/planner/restore.ts';
import { planSnapshot } from '../../../../src/engine/planner/snapshot.ts';
import { type Case, full, input, running } from './cases.ts';

const previousContainers = [
  running('web', { imageId: 'sha256:w' }),
  running('db', { imageId: 'sha256:d' }),
  running('task', { imageId: undefined }),
];
const redeploy: Case = { before: { master: 'n1' }, after: { master: 'n1' }, containers: previousContainers };
const move: Case = { before: { master: 'n1' }, after: { master: 'n2' } };

interface Overrides {
  /** The commit that ran before, if it differs from the release's. */
  commit?: string | undefined;
  built?: string[];
  unchanged?: string[];
}

/** Plans a deploy of an app whose previous containers are `previousContainers`. */
function deploy(each: Case, { built = [], unchanged = [], ...more }: Overrides = {}): Plan {
  const given = input(each);
  const { existing, oldSurvey } = given;
  const commit = 'commit' in more ? more.commit : given.release.commit;
  const all: DeployInput = {
    ...given,
    existing: existing && { ...existing, record: { ...existing.record, commit } },
    release: { ...given.release, built, unchanged },
    oldSurvey: oldSurvey && { ...oldSurvey, containers: previousContainers },
  };
  return planDeploy(all);
}

/** Returns the known good services of each health step. A plan has exactly one. */
const knownIn = ({ steps }: Plan) =>
  steps.flatMap(({ action }) => (action.kind === 'health' ? [action.known ?? {}] : []));

const ALL = { web: 'sha256:w', db: 'sha256:d' };

describe('the known good services of a deploy', () => {
  it.each<[string, Case, Overrides, object]>([
    ['are all running services if the commit is unchanged', redeploy, {}, ALL],
    ['are all running services if the same commit moves to another node', move, {}, ALL],
    ['include a rebuilt service with any image', move, { built: ['web'] }, { ...ALL, web: null }],
    [
      'are only the unchanged services if the commit changes',
      redeploy,
      { commit: 'f00', unchanged: ['db'] },
      { db: 'sha256:d' },
    ],
    [
      'are only the unchanged services if the previous commit is unknown',
      redeploy,
      { commit: undefined, unchanged: ['db'] },
      { db: 'sha256:d' },
    ],
    ['exclude services that were not running', redeploy, { commit: 'f00', unchanged: ['task', 'other'] }, {}],
    ['are none if a new commit runs on another node', move, { commit: 'f00', unchanged: ['db'] }, {}],
    [
      'are none if the previous commit is unknown and no service is unchanged',
      redeploy,
      { commit: undefined },
      {},
    ],
    ['are none if update.sh runs', { ...redeploy, update: true }, { unchanged: ['db'] }, {}],
    [
      'are all running services if update.sh is requested but missing',
      { ...redeploy, update: true, script: false },
      {},
      ALL,
    ],
    [
      'are none for a new app',
      { after: { master: 'n1' }, containers: previousContainers },
      { unchanged: ['db'] },
      {},
    ],
    [
      'are all running services if the volumes move with the app',
      { before: { master: 'n1', volumes: ['a'] }, after: { master: 'n2', volumes: ['a'] } },
      {},
      ALL,
    ],
    [
      'are none if a volume starts empty',
      { before: { master: 'n1', local: ['a'] }, after: { master: 'n2', local: ['a'] } },
      {},
      {},
    ],
    [
      'are none if the peer reports no image IDs',
      { ...redeploy, containers: [running('web'), running('db')] },
      {},
      {},
    ],
  ])('%s', (_, each, more, known) => {
    expect(knownIn(deploy(each, more))).toEqual([known]);
  });

  it('must have the same image in an update, even if they are rebuilt', () => {
    const given = input(redeploy);
    const { commit } = given.release;
    const existing = given.existing && { ...given.existing, record: { ...given.existing.record, commit } };
    const release = { ...given.release, built: ['web'] };
    expect(knownIn(planDeploy({ ...given, existing, release }))).toEqual([{ ...ALL, web: null }]);
    expect(knownIn(planDeploy({ ...given, existing, release, newest: true }))).toEqual([ALL]);
  });

  it('are none in a failover, because the replicas contain other data', () => {
    const lost: Case = { ...move, replicas: [] };
    const { existing, survey, ...rest } = input(lost);
    const record = existing && { ...existing.record, commit: rest.release.commit };
    const failover = {
      ...rest,
      existing: existing && record && { ...existing, record },
      survey: { ...survey, containers: previousContainers },
    };
    expect(knownIn(planDeploy(failover))).toEqual([{}]);
  });
});

describe('the known good services of other operations', () => {
  const given = input({ ...redeploy, before: { master: 'n1', volumes: ['a'] } });
  const { commit } = given.release;
  const existing = { name: 'foo', index: 5, record: { ...given.record, commit } };
  const sharedInput = { ...given, project: 'foo', existing };

  it('are all running services for a snapshot, because release and data are unchanged', () => {
    const plan = planSnapshot({ ...sharedInput, volumes: full(['a']), stop: true });
    expect(knownIn(plan)).toEqual([ALL]);
  });

  it('are none for a restore, because the data changes', () => {
    expect(knownIn(planRestore({ ...sharedInput, choices: [] }))).toEqual([{}]);
  });

  it('are none for a migrate', () => {
    const common = { pairs: [], nonmigrable: [], missing: [], unwanted: [] };
    const plan = planMigrate({
      ...sharedInput,
      requestId: 'r',
      source: { ...existing, name: 'bar' },
      common,
    });
    expect(knownIn(plan)).toEqual([{}]);
  });

  it('are none for a rollback, because the release changes', () => {
    const target = { record: existing.record, images: { node: 'n1', ids: {} }, ended: null };
    const release = { ...given.release, unchanged: ['db'] };
    const plan = planDeploy({ ...sharedInput, release, target, images: target.images });
    expect(knownIn(plan)).toEqual([{}]);
  });
});
