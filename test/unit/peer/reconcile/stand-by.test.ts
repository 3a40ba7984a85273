import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import type { View } from '../../../../src/cluster/view.ts';
import { writeSealed } from '../../../../src/docker/compose/release-files.ts';
import { sealed } from '../../../../src/docker/compose/sealed.ts';
import { NODE_ARCHITECTURE } from '../../../../src/lib/architecture.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createReleases } from '../../../../src/peer/reconcile/releases.ts';
import { container, looks } from './boot-node.ts';

const IMAGE = 'covey-kept/shop:1';

/** What the records say at a look; `index` is that of the record. */
const shows = (more: object = {}, index = 1): View => {
  const base = { repo_url: 'u', branch: 'b', master: 'n1', slave: 'n2', commit: 'c', deploy_id: 'now' };
  const record = parseRecord('shop', JSON.stringify({ ...base, ...more }));
  return { apps: [{ name: 'shop', index, record }], maintenance: new Set(), members: [] };
};

const isMaster = ([view]: readonly View[]) =>
  view?.apps.some((app) => 'record' in app && app.record.master === 'n2') ?? false;

/**
 * Node n2, with the app's release, or without one of its parts.
 * @param brings what comes when it takes the release: nothing where it fails so
 */
async function slave(
  without: readonly ('folder' | '.git' | 'seal' | 'one service' | 'images' | 'architecture')[] = [],
  brings: CoveyError | 'all' | 'nothing' = 'all',
  source: { architecture?: string } = { architecture: 's390x' },
) {
  const root = await mkdtemp(join(tmpdir(), 'covey-stand-by-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const folder = join(root, 'shop-now');
  const names: string[] = [];
  const has = (part: (typeof without)[number]) => !without.includes(part);
  const make = async () => {
    await mkdir(join(folder, '.git'), { recursive: true });
    const services = { web: { image: 'a' }, db: { image: 'b' } };
    const images = { web: IMAGE, ...(has('one service') && { db: IMAGE }) };
    if (has('seal'))
      await writeSealed(folder, 'shop', sealed({ services }, { images, logBounds: undefined }));
  };
  if (has('folder')) await make();
  if (!has('.git')) await rm(join(folder, '.git'), { recursive: true });
  if (has('images')) names.push(IMAGE);
  const asked = { docker: 0 };
  const took: string[] = [];
  const told: Record<string, string>[] = [];
  const warnings: string[] = [];
  const releases = createReleases({
    node: 'n2',
    deployRoot: root,
    engine: {
      image: async (id) => ({
        id,
        layers: [],
        architecture: has('architecture') ? NODE_ARCHITECTURE : 's390x',
      }),
      imageNames: async (repository) => {
        expect(repository).toBe('covey-kept/*');
        asked.docker++;
        return names;
      },
    },
    sourceArchitecture: async () => source.architecture,
    standBy: async (app) => {
      took.push(app);
      if (brings instanceof CoveyError) throw brings;
      without = [];
      if (brings === 'all') await make();
      if (brings === 'all') names.push(IMAGE);
      return folder;
    },
    tell: (lacking) => told.push(Object.fromEntries(lacking)),
  });
  /** Looks at these views, one after the other. */
  const look = (views: readonly View[]) =>
    looks(views, {
      node: 'n2',
      deployRoot: root,
      releases,
      // As the master it has nothing to start.
      engine: { containers: async () => (isMaster(views) ? [container('web', 'shop')] : []) },
      logger: createLogger({ level: 'warn' }, { write: (line) => warnings.push(JSON.parse(line).msg) }),
    });
  return { look, took, told, warnings, asked };
}

it.each(['folder', '.git', 'seal', 'one service', 'images', 'architecture'] as const)(
  'a slave that lacks the %s of a release takes it',
  async (part) => {
    const { look, took, told } = await slave([part]);
    await look([shows()]);
    expect(took).toEqual(['shop']);
    expect(told).toEqual([]);
  },
);

it.each([
  ['has the same architecture', { architecture: NODE_ARCHITECTURE }],
  ['has an unknown architecture', {}],
])('a slave has a release with an emulated image if the master %s', async (_name, source) => {
  const { look, took, told } = await slave(['architecture'], 'all', source);
  await look([shows()]);
  expect([took, told]).toEqual([[], []]);
});

it('where all is there nothing is asked for, and Docker once however often the records change', async () => {
  const { look, took, asked } = await slave();
  const other = shows();
  await look([shows(), { ...other, maintenance: new Set(['shop']) }, other]);
  expect([took, asked.docker]).toEqual([[], 1]);
});

it.each<[string, object]>([
  ['its master', { master: 'n2' }],
  ['the slave of another app alone', { slave: 'n3' }],
  ['the slave of what the original deployed', { commit: undefined }],
])('a node takes nothing where it is %s', async (_what, more) => {
  const { look, took, asked } = await slave(['folder', 'images']);
  await look([shows(more)]);
  expect([took, asked.docker]).toEqual([[], 0]);
});

it('a failure is told, tried again after a while or with the next release, and forgotten with the app', async () => {
  const { look, took, told, warnings } = await slave(['images'], new CoveyError('unavailable', 'n1 is away'));
  await look([shows(), shows(), shows({}, 2), { ...shows(), apps: [] }]);
  expect(took).toEqual(['shop', 'shop']);
  expect(told).toEqual([{ shop: 'n1 is away' }, {}]);
  expect(warnings).toEqual(["Cannot fetch the app's release for failover: n1 is away."]);
});

it.each(['locked', 'cancelled'] as const)('nothing is told where it gives way (%s)', async (code) => {
  const { look, took, told, warnings } = await slave(['images'], new CoveyError(code, 'by n3'));
  await look([shows()]);
  expect([took, told, warnings]).toEqual([['shop'], [], []]);
});

it('what came and is not whole all the same is a failure, not a reason to go on for ever', async () => {
  const { look, took, told } = await slave(['images'], 'nothing');
  await look([shows(), shows()]);
  expect(took).toEqual(['shop']);
  expect(told).toEqual([{ shop: expect.stringContaining('is still incomplete after the transfer') }]);
});
