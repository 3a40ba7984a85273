import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writePinnedModel } from '../../../../../src/docker/compose/release-files.ts';
import { createOutsideUsePublisher } from '../../../../../src/handlers/nodes/placement/outside-uses.ts';
import { fakeMemory } from '../../../../support/memory.ts';

const external = (...names: string[]) =>
  Object.fromEntries(names.map((name) => [name, { name, external: true }]));
const NETWORKS = ['backend', 'overlay', 'cluster_default', 'covey-tenant-agency'];
const VOLUMES = { plain: {}, share: { type: 'nfs', device: ':/export' } };

test('publishes the external resources that do not span nodes, also after a failed attempt', async () => {
  const deployRoot = await mkdtemp(join(tmpdir(), 'covey-uses-'));
  onTestFinished(() => rm(deployRoot, { recursive: true }));
  const web = {
    networks: Object.fromEntries(NETWORKS.map((name) => [name, null])),
    volumes: Object.keys(VOLUMES).map((source) => ({ type: 'volume', source })),
    external_links: ['web.shop.covey.internal:web', 'postgres:db'],
  };
  await mkdir(join(deployRoot, 'shop-1'));
  await writePinnedModel(join(deployRoot, 'shop-1'), 'shop', {
    services: { web },
    networks: external(...NETWORKS),
    volumes: external(...Object.keys(VOLUMES)),
  });
  const record = { repo_url: 'u', branch: 'b', master: 'n1', deploy_id: '1', ct: { web: 'shop-web-1' } };
  const published: unknown[][] = [];
  const warnings: string[] = [];
  const publishUses = createOutsideUsePublisher({
    node: 'n1',
    deployRoot,
    driver: 'ours',
    view: fakeMemory({ records: { shop: JSON.stringify(record) } }).view,
    engine: {
      bridgeNetworks: async () => {
        if (published.length === 0) throw new Error('Docker is starting.');
        return NETWORKS.filter((name) => name !== 'overlay');
      },
      volumes: async () => Object.keys(VOLUMES),
      volumeDriver: async (name) => ({ driver: 'local', options: VOLUMES[name as 'plain'] }),
    },
    publish: (_, facts) => published.push([...facts.values()]),
    logger: { warn: (_: unknown, message = '') => void warnings.push(message) },
  });

  const { signal } = new AbortController();
  await publishUses(signal);
  await publishUses(signal);

  const resources = [
    { kind: 'network', name: 'backend' },
    { kind: 'volume', name: 'plain' },
    { kind: 'container', name: 'postgres' },
  ];
  expect(published).toEqual([[], [{ app: 'shop', resources }]]);
  expect(warnings).toEqual([expect.stringContaining('Docker is starting')]);
});
