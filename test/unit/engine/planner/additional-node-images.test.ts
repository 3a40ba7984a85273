import { describe, expect, it } from 'vitest';
import type { NodeSurvey } from '../../../../src/engine/actions/survey.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { actionOf, identity, ids, input, record } from './cases.ts';

const survey: NodeSurvey = {
  volumes: [],
  images: { web: 'sha256:2' },
  running: true,
  replicas: {},
  containers: [],
  holds: false,
  creates: false,
};
const releases = ['sha256:0', 'sha256:1'].map((id, index) => ({
  record: record({ master: 'n1' }, `r${index}`),
  images: { node: 'n1', ids: { [`web${index}`]: id } },
  ended: null,
}));

/** Plans a deploy on n1 in which n2 stays an additional node and n3 is removed. */
function planMultiNode(pastReleases: typeof releases) {
  const given = input({ before: { master: 'n1' }, after: { master: 'n1' } });
  const on = (...nodes: string[]) => ({ balanced: { nodes, services: ['web'], hosts: [] } });
  const { existing } = given;
  return planDeploy({
    ...given,
    existing: existing && { ...existing, record: { ...existing.record, ...on('n1', 'n2', 'n3') } },
    record: { ...given.record, ...on('n1', 'n2') },
    additionalSurveys: { n2: survey, n3: survey },
    releases: pastReleases,
  });
}

describe('the additional nodes', () => {
  it('copy the images from the master, and prune the old ones after the commit', () => {
    const plan = planMultiNode(releases);
    const all = ids(plan);
    expect(all.slice(0, all.indexOf('build@n2') + 1)).toEqual([
      ...['build@n1', 'check@n1', 'fetch@n2', 'build@n2'],
    ]);
    expect(actionOf(plan, 'build@n2')).toMatchObject({
      from: 'build@n1',
      giver: 'n1',
      services: ['web'],
      // The running containers keep their images until the commit.
      images: survey.images,
    });
    expect(all.slice(all.indexOf('clear@n3') + 1)).toEqual(['prune@n1', 'prune@n2', 'prune@n3']);
    // The node may have been the master once, and may have the images that a rollback needs.
    expect(actionOf(plan, 'prune@n2')?.keep).toEqual(['sha256:0', 'sha256:1']);
  });

  it('prune nothing if the app has no earlier releases', () => {
    expect(ids(planMultiNode([])).filter((id) => /^prune@n[23]/.test(id))).toEqual([]);
  });
});

it('master and slave keep the newest directory of each earlier commit, for a rollback without git', () => {
  const placement = { master: 'n1', slave: 'n2' };
  const given = input({ before: placement, after: placement });
  const past = ['c1', 'c1', 'c2', given.release.commit].map((commit, index) => ({
    record: { ...record(placement, `r${index}`), commit },
    images: { node: 'n1', ids: {} },
    ended: null,
  }));
  const { existing } = given;
  const old = existing && { ...existing, record: { ...existing.record, commit: 'c3' } };
  const plan = planDeploy({ ...given, existing: old, releases: past });
  const names = ['r1', 'r2', 'old'].map((id) => `${identity.name}-${id}`);
  for (const node of ['n1', 'n2'] as const) expect(actionOf(plan, `clear@${node}`)?.past).toEqual(names);
  const moved = planDeploy({ ...input({ before: placement, after: { master: 'n2' } }), releases: past });
  expect(actionOf(moved, 'clear@n1')?.past).toEqual([]);
});

it('a slave prunes the old images after it has received the new ones', () => {
  const placement = { master: 'n1', slave: 'n2' };
  const plan = planDeploy({ ...input({ before: placement, after: placement }), releases });
  expect(ids(plan).slice(-3)).toEqual(['prune@n1', 'build-ready@n2', 'prune-ready@n2']);
});
