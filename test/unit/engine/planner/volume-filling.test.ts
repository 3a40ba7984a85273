import { describe, expect, it } from 'vitest';
import { generatedVolumeKey } from '../../../../src/app/settings/data/mount-paths.ts';
import { appSummarySchema } from '../../../../src/app/settings/summary.ts';
import type { NodeSurvey } from '../../../../src/engine/actions/survey.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { actionOf, type Case, full, identity, ids, input } from './cases.ts';

type Mount = NonNullable<NodeSurvey['mounted']>[number]['mounts'][number];

const OLD = `/deploy/${identity.name}-old`;
const nameOf = (path: string) => `${identity.project}_${generatedVolumeKey(path)}`;
const mount = (source: string, target: string, more: Partial<Mount> = {}): Mount => ({
  type: source.startsWith('/') ? 'bind' : 'volume',
  source,
  target,
  writable: true,
  isAnonymous: false,
  ...more,
});

/** Plans a release that stores `paths` as data. The running container of `web` has `mounts`. */
function planWith(paths: string[], { mounts = [], ...more }: Partial<Case> & { mounts?: Mount[] } = {}) {
  const after = { master: 'n1', volumes: paths.map(generatedVolumeKey), ...more.after };
  const base = input({ ...more, after });
  const summary = appSummarySchema.parse({
    paths: paths.map((path) => ({
      path,
      mounts: ['web:/data'],
      protection: 'replicated',
      unprotected: false,
      volume: nameOf(path),
      ...(path.startsWith('./') && { seed: path.slice(2) }),
    })),
  });
  const mounted = [{ name: 'web-1', service: 'web', number: 1, imageId: 'sha256:1', mounts }];
  const surveys = base.oldSurvey
    ? { oldSurvey: { ...base.oldSurvey, mounted } }
    : { survey: { ...base.survey, mounted } };
  return { ...base, ...surveys, release: { ...base.release, summary } };
}

const before = { master: 'n1' };
const withData = { master: 'n1', volumes: [generatedVolumeKey('./data')] };

describe('a new data directory', () => {
  it('is seeded before anything starts, without the directories that have their own volumes', () => {
    const plan = planDeploy(planWith(['./data', './data/uploads']));
    expect(ids(plan).slice(0, 4)).toEqual(['build@n1', 'check@n1', 'seed@n1', 'start@n1']);
    expect(actionOf(plan, 'seed@n1')?.volumes).toMatchObject([
      { name: nameOf('./data'), seed: 'data', nested: ['uploads'] },
      { name: nameOf('./data/uploads'), seed: 'data/uploads', nested: [] },
    ]);
  });

  it('is seeded before a move creates the containers', () => {
    const plan = planDeploy(planWith(['./data'], { before: { master: 'n2' } }));
    expect(ids(plan).filter((id) => /^(seed|create)/.test(id))).toEqual(['seed@n1', 'create@n1']);
    expect(actionOf(plan, 'create@n1')?.newVolumes).toEqual([]);
  });

  it.each<[string, Partial<Case>]>([
    ['exists', { held: full(withData.volumes) }],
    ['is in the old record', { before: withData, held: [] }],
    ['arrives in a move', { before: { ...withData, master: 'n2' } }],
    ['arrives in a failover', { before: { ...withData, master: 'n2' }, replicas: withData.volumes }],
  ])('is not seeded if its volume %s', (_, more) => {
    expect(ids(planDeploy(planWith(['./data'], more)))).not.toContain('seed@n1');
  });

  it('is seeded in a failover to a commit that adds it', () => {
    const plan = planDeploy(planWith(['./data'], { before: { master: 'n2' }, replicas: [] }));
    expect(ids(plan)).toContain('seed@n1');
  });

  it('gets no snapshot, which a retry after a failure would report as earlier data', () => {
    const plan = planDeploy(planWith(['./data', './files'], { before: withData }));
    expect(actionOf(plan, 'snapshot@n1')?.volumes).toEqual([nameOf('./data')]);
  });

  it('gets no warning about its seed if the source has no files there', () => {
    const base = planWith(['./data']);
    for (const path of base.release.summary?.paths ?? []) path.seedIsEmpty = true;
    expect(planDeploy(base).warnings).toEqual([]);
  });
});

describe('a new volume for storage outside the source', () => {
  it.each(['/srv/cache', '~/notes', '../files', 'bound'])(
    'gets its owner from the seed step for %s',
    (path) => {
      const plan = planDeploy(planWith([path]));
      expect(actionOf(plan, 'seed@n1')?.volumes).toMatchObject([{ name: nameOf(path) }]);
      expect(plan.warnings.map(({ reason }) => reason)).toEqual(
        path === 'bound' ? [] : ['volume-starts-empty'],
      );
    },
  );

  it("is left to Docker if it replaces an anonymous volume, which has the image's owner", () => {
    expect(ids(planDeploy(planWith(['web:/data'])))).not.toContain('seed@n1');
  });

  it('keeps the owners of the files that it copies from the node', () => {
    const plan = planDeploy(planWith(['/srv/a'], { before, mounts: [mount('/srv/a', '/data')] }));
    expect(actionOf(plan, 'copy@n1')?.volumes.map(({ seed }) => seed)).toEqual([undefined]);
  });
});

describe('data that the running release has elsewhere', () => {
  it.each<[path: string, running: Mount, subpath: string]>([
    ['./data', mount(`${OLD}/data`, '/data'), ''],
    ['./uploads', mount(OLD, '/app'), 'uploads'],
    ['../files/db', mount('/deploy/files/db', '/db'), ''],
    ['/srv/media', mount('/srv/media', '/media', { writable: false }), ''],
    ['~/notes', mount('/root/notes', '/notes'), ''],
    ['./data/uploads', mount(nameOf('./data'), '/srv'), 'uploads'],
    ['web:/data', mount('0a1b', '/data', { isAnonymous: true }), ''],
  ])('is copied for %s while the app is stopped', (path, running, subpath) => {
    const plan = planDeploy(planWith([path], { before, mounts: [running] }));
    expect(ids(plan).slice(2, 6)).toEqual(['stop@n1', 'copy@n1', 'snapshot@n1', 'start@n1']);
    const from = { type: running.type, source: running.source, subpath };
    expect(actionOf(plan, 'copy@n1')?.volumes).toMatchObject([{ name: nameOf(path), from }]);
  });

  it.each<[path: string, running: Mount]>([
    ['./data', mount(`${OLD}/data`, '/data', { writable: false })],
    ['./other', mount(nameOf('./data'), '/data')],
    ['/srv/media', mount('/', '/host')],
  ])('is not copied for %s from %j', (path, running) => {
    expect(ids(planDeploy(planWith([path], { before, mounts: [running] })))).not.toContain('copy@n1');
  });

  it('is not reported as missing because of the snapshot of a failed attempt', () => {
    const base = planWith(['./data'], { before, mounts: [mount(`${OLD}/data`, '/data')] });
    const replicas = { [nameOf('./data')]: { snapshot: 'old@then', at: 1 } };
    const { warnings } = planDeploy({ ...base, survey: { ...base.survey, replicas } });
    expect(warnings.map(({ reason }) => reason)).toEqual(['volume-imported']);
  });

  it('prevents a move', () => {
    const moving = planWith(['./data'], {
      before: { master: 'n2' },
      mounts: [mount(`${OLD}/data`, '/data')],
    });
    expect(() => planDeploy(moving)).toThrow(expect.objectContaining({ code: 'refused' }));
  });
});

it('warns if a path is no longer data, and takes a snapshot of its volume', () => {
  const base = planWith(['./data'], {
    before: withData,
    after: { master: 'n1', volumes: [], local: withData.volumes },
  });
  const outside = { volumes: [nameOf('./data')], external: [], networks: [], folders: [] };
  const plan = planDeploy({ ...base, record: { ...base.record, outside } });
  expect(plan.warnings).toMatchObject([{ reason: 'data-not-replicated', subject: './data' }]);
  expect(actionOf(plan, 'snapshot@n1')?.volumes).toEqual([nameOf('./data')]);
});

describe('data that is not protected', () => {
  const file = { path: './app.db', protection: 'release' };
  const directory = { path: '/srv/media', protection: 'host' };
  const moved = { before: { master: 'n2' } };

  it.each<[string, object, Partial<Case>, string[]]>([
    ['in the release gets no warning in the first deploy', file, {}, []],
    ['in the release gets a warning in each later deploy', file, { before }, ['release-directory-writable']],
    ['on the node gets no warning if the app stays', directory, { before }, []],
    ['on the node gets a warning in a move', directory, moved, ['volume-not-moved']],
    ['on the node gets a warning in a failover', directory, { ...moved, replicas: [] }, ['volume-not-moved']],
  ])('%s', (_, path, more, reasons) => {
    const base = planWith([], more);
    const summary = appSummarySchema.parse({ paths: [{ ...path, unprotected: true }] });
    const { warnings } = planDeploy({ ...base, release: { ...base.release, summary } });
    expect(warnings.filter(({ kind }) => kind === 'volume').map(({ reason }) => reason)).toEqual(reasons);
  });
});

it('does not warn that a move leaves a cache behind', () => {
  const local = ['cache', 'files'];
  const base = planWith([], { before: { master: 'n2', local }, after: { master: 'n1', local } });
  const outside = { volumes: full(local), caches: full(['cache']), external: [], networks: [], folders: [] };
  const { warnings } = planDeploy({ ...base, record: { ...base.record, outside } });
  expect(warnings).toMatchObject([{ reason: 'volume-not-moved', volume: full(['files'])[0] }]);
});
