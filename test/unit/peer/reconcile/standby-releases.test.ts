import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import { pinModel } from '../../../../src/docker/compose/pinned.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import { NODE_ARCHITECTURE } from '../../../../src/lib/architecture.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createStandbyReleases } from '../../../../src/peer/reconcile/standby-releases.ts';
import { container, runPasses } from './loop-fixture.ts';

const roots = await mkdtemp(join(tmpdir(), 'covey-stand-by-'));
afterAll(() => rm(roots, { recursive: true }));

const IMAGE = 'covey-kept/shop:1';

/** Returns the view for one pass. `index` is the index of the record. */
const viewWith = (more: object = {}, index = 1): ClusterView => {
  const base = { repo_url: 'u', branch: 'b', master: 'n1', slave: 'n2', commit: 'c', deploy_id: 'now' };
  const record = parseRecord('shop', JSON.stringify({ ...base, ...more }));
  return { apps: [{ name: 'shop', index, record }], maintenance: new Set(), members: [] };
};

const isMaster = ([view]: readonly ClusterView[]) =>
  view?.apps.some((app) => 'record' in app && app.record.master === 'n2') ?? false;

/**
 * Creates node n2 with the app's release, except for the parts in `without`.
 * @param fetchResult the parts that a fetch delivers, or the error that it throws
 */
async function slave(
  without: readonly ('folder' | '.git' | 'pinned file' | 'one service' | 'images' | 'architecture')[] = [],
  fetchResult: CoveyError | 'all' | 'nothing' = 'all',
  source: { architecture?: string } = { architecture: 's390x' },
) {
  const root = await mkdtemp(join(roots, 'node-'));
  const directory = join(root, 'shop-now');
  const names: string[] = [];
  const has = (part: (typeof without)[number]) => !without.includes(part);
  const make = async () => {
    await mkdir(join(directory, '.git'), { recursive: true });
    const services = { web: { image: 'a' }, db: { image: 'b' } };
    const images = { web: IMAGE, ...(has('one service') && { db: IMAGE }) };
    if (has('pinned file'))
      await writePinnedModel(directory, 'shop', pinModel({ services }, { images, logLimits: undefined }));
  };
  if (has('folder')) await make();
  if (!has('.git')) await rm(join(directory, '.git'), { recursive: true });
  if (has('images')) names.push(IMAGE);
  const queries = { docker: 0, inspections: 0 };
  const fetched: string[] = [];
  const published: Record<string, string>[] = [];
  const warnings: string[] = [];
  const releases = createStandbyReleases({
    node: 'n2',
    deployRoot: root,
    engine: {
      image: async (id) => {
        queries.inspections++;
        return { id, layers: [], architecture: has('architecture') ? NODE_ARCHITECTURE : 's390x' };
      },
      imageNames: async (repository) => {
        expect(repository).toBe('covey-kept/*');
        queries.docker++;
        return names;
      },
    },
    sourceArchitecture: async () => source.architecture,
    standBy: async (app) => {
      fetched.push(app);
      if (fetchResult instanceof CoveyError) throw fetchResult;
      without = [];
      if (fetchResult === 'all') await make();
      if (fetchResult === 'all') names.push(IMAGE);
      return directory;
    },
    publishMissing: (missing) => published.push(Object.fromEntries(missing)),
  });
  /** Runs one pass per view. */
  const reconcile = (views: readonly ClusterView[]) =>
    runPasses(views, {
      node: 'n2',
      deployRoot: root,
      releases,
      // If n2 is the master, the app is already running, so the loop starts nothing.
      engine: { containers: async () => (isMaster(views) ? [container('web', 'shop')] : []) },
      logger: createLogger({ level: 'warn' }, { write: (line) => warnings.push(JSON.parse(line).msg) }),
    });
  return { reconcile, fetched, published, warnings, queries };
}

it.concurrent.each(['folder', '.git', 'pinned file', 'one service', 'images', 'architecture'] as const)(
  'a slave fetches a release with a missing part: %s',
  async (part) => {
    const { reconcile, fetched, published } = await slave([part]);
    await reconcile([viewWith()]);
    expect(fetched).toEqual(['shop']);
    expect(published).toEqual([]);
  },
);

it.concurrent.each([
  ['has the same architecture', { architecture: NODE_ARCHITECTURE }],
  ['has an unknown architecture', {}],
])('a slave accepts a release with an emulated image if the master %s', async (_name, source) => {
  const { reconcile, fetched, published } = await slave(['architecture'], 'all', source);
  await reconcile([viewWith()]);
  expect([fetched, published]).toEqual([[], []]);
});

it.concurrent('a slave with a complete release fetches nothing, and queries Docker once in several passes', async () => {
  const { reconcile, fetched, queries } = await slave();
  const other = viewWith();
  await reconcile([viewWith(), { ...other, maintenance: new Set(['shop']) }, other]);
  expect([fetched, queries.docker]).toEqual([[], 1]);
});

it.concurrent('a slave inspects the images of its two services only once per release', async () => {
  const { reconcile, queries } = await slave();
  await reconcile([viewWith(), viewWith({}, 2)]);
  expect(queries).toEqual({ docker: 2, inspections: 2 });
});

it.concurrent.each<[string, object]>([
  ['the master', { master: 'n2' }],
  ['neither the master nor the replica', { slave: 'n3' }],
  ['the replica of an app with a legacy record', { commit: undefined }],
])('a node does not fetch the release if it is %s', async (_what, more) => {
  const { reconcile, fetched, queries } = await slave(['folder', 'images']);
  await reconcile([viewWith(more)]);
  expect([fetched, queries.docker]).toEqual([[], 0]);
});

it.concurrent('a failed fetch is published, retried for a new record, and withdrawn when the app is destroyed', async () => {
  const { reconcile, fetched, published, warnings } = await slave(
    ['images'],
    new CoveyError('unavailable', 'n1 is away'),
  );
  await reconcile([viewWith(), viewWith(), viewWith({}, 2), { ...viewWith(), apps: [] }]);
  expect(fetched).toEqual(['shop', 'shop']);
  expect(published).toEqual([{ shop: 'n1 is away' }, {}]);
  expect(warnings).toEqual(["Cannot fetch the app's release for failover: n1 is away."]);
});

it.concurrent('a failed fetch is withdrawn when the app gets another slave', async () => {
  const { reconcile, published } = await slave(['folder'], new CoveyError('unavailable', 'n1 is away'));
  await reconcile([viewWith(), viewWith({ slave: 'n3' }, 2)]);
  expect(published).toEqual([{ shop: 'n1 is away' }, {}]);
});

it.concurrent.each(['locked', 'cancelled'] as const)(
  'a fetch that yields to an operation is not reported (%s)',
  async (code) => {
    const { reconcile, fetched, published, warnings } = await slave(
      ['images'],
      new CoveyError(code, 'by n3'),
    );
    await reconcile([viewWith()]);
    expect([fetched, published, warnings]).toEqual([['shop'], [], []]);
  },
);

it.concurrent('a release that is still incomplete after the fetch is reported, and not fetched again immediately', async () => {
  const { reconcile, fetched, published } = await slave(['images'], 'nothing');
  await reconcile([viewWith(), viewWith()]);
  expect(fetched).toEqual(['shop']);
  expect(published).toEqual([{ shop: expect.stringContaining('is still incomplete after the transfer') }]);
});
