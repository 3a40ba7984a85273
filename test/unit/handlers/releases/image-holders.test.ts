import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { formatReleases } from '../../../../src/app/releases.ts';
import { locateImages, releasesHandler } from '../../../../src/handlers/releases/releases.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' as const } };
const text = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', slave: 'n2', deploy_id: 'now' });
const images = { node: 'n3', ids: { 'shop-web': 'web' }, services: { web: 'web', worker: 'worker' } };

/** `held` maps each node to its images. A node that is not listed is unreachable. */
function cluster(held: Record<string, string[] | undefined>, insecure = false) {
  const asked: string[] = [];
  const past = { record: { ...parseRecord('shop', text), deploy_id: 'then' }, images, ended: null };
  const stored: Record<string, string> = {
    'app/shop': text,
    'covey/releases/shop': formatReleases([past, { ...past, images: { node: 'n1', ids: {} } }]),
  };
  const entry = (key: string) => ({ key, value: stored[key] ?? '', modifyIndex: 1, createIndex: 1 });
  const deps = fakeContext({
    insecure,
    timeouts: { observe: 1_000 },
    kv: {
      list: async (prefix: string) => (prefix === 'app/' ? [entry('app/shop')] : []),
      get: async (key: string) => (key in stored ? entry(key) : undefined),
    },
    members: async () => ['n1', 'n2', 'n3'].map((name) => ({ name, address: '', state: 'alive' })),
    peer: fakePeers({
      Snapshots: async (node: string, { images: requested = [] }: { images?: string[] }) => {
        asked.push(node);
        const here = held[node];
        if (here === undefined) throw new CoveyError('unavailable', `${node} is away`);
        return { images: requested.filter((id) => here.includes(id)) };
      },
    }),
  });
  return { deps, asked };
}

const both = ['web', 'worker'];

describe("the source of a release's images", () => {
  it.each<[string, Parameters<typeof cluster>, string | undefined]>([
    ['is the master if it has them all', [{ n1: both, n2: both, n3: both }], 'n1'],
    ['is otherwise the node on which the release ran', [{ n1: [], n2: both, n3: both }], 'n3'],
    ['can be any node that has the images that the master lacks', [{ n1: ['web'], n2: ['worker'] }], 'n2'],
    [
      'is empty if no single node has all missing images',
      [{ n1: [], n2: ['worker'], n3: ['web'] }],
      undefined,
    ],
    ['is empty without certificates', [{ n1: ['web'], n2: both, n3: both }, true], undefined],
  ])('%s', async (_, args, from) => {
    const { deps, asked } = cluster(...args);
    const { releases: [row, unknown] = [] } = await releasesHandler(deps)({ app: 'shop' }, call);
    expect([row?.hasImages, row?.imagesFrom]).toEqual([from === 'n1', from === 'n1' ? '' : (from ?? '')]);
    expect([unknown?.hasImages, unknown?.imagesFrom]).toEqual([false, '']);
    if (from === 'n1') expect(asked).toEqual(['n1']);
    const lookup = { app: 'shop', master: 'n1', live: ['n1', 'n2', 'n3'], signal };
    const expected =
      from === undefined ? { ...images, node: 'n1', areLost: true } : { ...images, node: from };
    expect(await locateImages(deps, lookup, images)).toEqual(expected);
  });

  it('is empty if the master is unreachable', async () => {
    const { deps } = cluster({ n2: both });
    const { problem, releases: rows = [] } = await releasesHandler(deps)({ app: 'shop' }, call);
    expect([problem, rows[0]?.hasImages, rows[0]?.imagesFrom]).toEqual(['n1: n1 is away', false, '']);
  });
});
