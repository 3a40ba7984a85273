import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { pinModel } from '../../../../src/docker/compose/pinned.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import { retainedImageName } from '../../../../src/docker/images/image-name.ts';
import type { GetNewestDigest } from '../../../../src/handlers/images/digest-cache.ts';
import { createOutdatedCheck } from '../../../../src/handlers/images/outdated.ts';
import type { IsSameImage } from '../../../../src/handlers/images/same-image.ts';
import { viewOfRecords } from '../../../support/records.ts';

const digest = (character: string) => `sha256:${character.repeat(64)}`;
const record = { repo_url: 'https://git.example.com/shop', branch: 'master', deploy_id: 'd1' };

/**
 * Runs the outdated check for the app `shop`, given its services, its recorded origins and the
 * local digests.
 */
async function checkOutdated(options: {
  services: Record<string, object>;
  origins?: object;
  digests?: string[];
  newest: GetNewestDigest;
  isSameImage?: IsSameImage;
  master?: string;
  withinMs?: number;
  onlyPulled?: boolean;
}) {
  const { services, origins, digests = [], newest, master = 'n1', withinMs = 60_000 } = options;
  const root = await mkdtemp(join(tmpdir(), 'covey-outdated-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const releaseDir = join(root, 'shop-d1');
  await mkdir(releaseDir);
  const images = Object.keys(services).map((name, at) => [name, retainedImageName('shop', digest(`${at}`))]);
  const model = { name: 'shop', services };
  await writePinnedModel(
    releaseDir,
    'shop',
    pinModel(model, { images: Object.fromEntries(images), logLimits: undefined }),
  );
  const releases = [{ record: { ...record, master }, images: { node: 'n1', ids: {}, origins }, ended: null }];
  const outdated = createOutdatedCheck({
    node: 'n1',
    deployRoot: root,
    newest,
    isSameImage: options.isSameImage,
    view: () => viewOfRecords(new Map([['shop', { ...record, master }]])),
    kv: {
      get: async (key) => ({ key, value: JSON.stringify({ releases }), modifyIndex: 1, createIndex: 1 }),
    },
    engine: { image: async (id) => ({ id, layers: [], architecture: 'amd64', digests }) },
  });
  return outdated(
    { app: 'shop', now: false, withinMs, onlyPulled: options.onlyPulled ?? false },
    new AbortController().signal,
  );
}

const registryWith =
  (digests: Record<string, string>): GetNewestDigest =>
  async (image) => ({ digest: digests[image] ?? '', error: digests[image] ? '' : 'no route', at: 5 });

it("reports the running and the newest digest of each service, or the registry's error", async () => {
  const images = await checkOutdated({
    services: {
      web: { build: { context: '.' } },
      db: { image: 'postgres:17' },
      cache: { image: 'away.lab/redis:7' },
      pinned: { image: `nginx:1@${digest('e')}` },
    },
    origins: {
      [digest('0')]: { 'node:24': digest('a') },
      [digest('2')]: { 'away.lab/redis:7': digest('c') },
    },
    digests: [`postgres@${digest('b')}`],
    newest: registryWith({ 'node:24': digest('f'), 'postgres:17': digest('b') }),
  });
  const shop = { app: 'shop' };
  expect(images).toEqual([
    expect.objectContaining({ ...shop, service: 'web', image: 'node:24', base: true, outdated: true }),
    expect.objectContaining({
      ...shop,
      service: 'db',
      outdated: false,
      running: digest('b'),
      newest: digest('b'),
    }),
    expect.objectContaining({
      ...shop,
      service: 'cache',
      running: digest('c'),
      newest: '',
      error: 'no route',
    }),
    expect.objectContaining({ ...shop, service: 'pinned', pinned: true, running: digest('e') }),
  ]);
  expect(images[0]).toMatchObject({ running: digest('a'), newest: digest('f'), askedAt: 5 });
});

it('does not report an image as outdated if its running version is unknown', async () => {
  const services = { web: { build: { context: '.' } }, db: { image: 'postgres:17' } };
  const images = await checkOutdated({ services, newest: registryWith({ 'postgres:17': digest('b') }) });
  const error = 'the running version is not recorded until the next deploy';
  expect(images).toMatchObject([
    { service: 'web', image: '', error },
    { service: 'db', running: '', newest: digest('b'), outdated: false, error },
  ]);
});

it('stops waiting for a registry after `withinMs`', async () => {
  const services = { db: { image: 'postgres:17' } };
  const [image] = await checkOutdated({ services, newest: () => new Promise(() => undefined), withinMs: 1 });
  expect(image).toMatchObject({ newest: '', error: 'the registry has not responded yet' });
});

it('reports nothing for an app whose master is another node', async () => {
  expect(
    await checkOutdated({ services: { db: { image: 'a' } }, newest: registryWith({}), master: 'n2' }),
  ).toEqual([]);
});

it.each([true, false])('a new index is outdated unless its platform is unchanged: %s', async (isSame) => {
  const compared: unknown[] = [];
  const images = await checkOutdated({
    services: { db: { image: 'postgres:17' } },
    digests: [`postgres@${digest('a')}`],
    newest: registryWith({ 'postgres:17': digest('b') }),
    isSameImage: async (comparison) => {
      compared.push(comparison);
      return isSame;
    },
  });
  expect(images).toMatchObject([{ running: digest('a'), newest: digest('b'), outdated: !isSame, error: '' }]);
  expect(compared).toMatchObject([{ digests: [digest('a'), digest('b')], architectures: ['amd64'] }]);
});

it('omits an image with `pull_policy: never` from the check of a scheduled update', async () => {
  const services = { loaded: { image: 'loaded:1', pull_policy: 'never' }, db: { image: 'postgres:17' } };
  const images = await checkOutdated({ services, newest: registryWith({}), onlyPulled: true });
  expect(images).toMatchObject([{ service: 'db' }]);
});
