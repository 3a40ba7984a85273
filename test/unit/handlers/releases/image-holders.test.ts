import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { formatReleases } from '../../../../src/app/releases.ts';
import type { Deps } from '../../../../src/handlers/deps.ts';
import { locateImages, releases } from '../../../../src/handlers/releases/releases.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { fakePeers } from '../../../support/peers.ts';

const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' as const } };
const text = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', slave: 'n2', deploy_id: 'now' });
const images = { node: 'n3', ids: { 'shop-web': 'web' }, services: { web: 'web', worker: 'worker' } };

/** What each node has of the images; one without any does not answer. */
function cluster(held: Record<string, string[] | undefined>, insecure = false) {
  const asked: string[] = [];
  const past = { record: { ...parseRecord('shop', text), deploy_id: 'then' }, images, ended: null };
  const stored: Record<string, string> = {
    'app/shop': text,
    'covey/releases/shop': formatReleases([past, { ...past, images: { node: 'n1', ids: {} } }]),
  };
  const entry = (key: string) => ({ key, value: stored[key] ?? '', modifyIndex: 1, createIndex: 1 });
  const deps = {
    insecure,
    bounds: { observe: 1_000 },
    kv: {
      list: async (prefix: string) => (prefix === 'app/' ? [entry('app/shop')] : []),
      get: async (key: string) => (key in stored ? entry(key) : undefined),
    },
    members: async () => ['n1', 'n2', 'n3'].map((name) => ({ name, address: '', state: 'alive' })),
    peer: fakePeers({
      Snapshots: async (node: string, { images: wanted = [] }: { images?: string[] }) => {
        asked.push(node);
        const here = held[node];
        if (here === undefined) throw new CoveyError('unavailable', `${node} is away`);
        return { images: wanted.filter((id) => here.includes(id)) };
      },
    }),
  } as unknown as Deps;
  return { deps, asked };
}

const both = ['web', 'worker'];

describe('the list of releases says from where a rollback has the images', () => {
  it.each<[string, Parameters<typeof cluster>, string | undefined]>([
    ['from the master', [{ n1: both, n2: both, n3: both }], 'n1'],
    ['from where it ran, which may have moved since', [{ n1: [], n2: both, n3: both }], 'n3'],
    ['from any other node, of what the master lacks', [{ n1: ['web'], n2: ['worker'] }], 'n2'],
    ['from none, if no node has all that is lacking', [{ n1: [], n2: ['worker'], n3: ['web'] }], undefined],
    ['from none without certificates', [{ n1: ['web'], n2: both, n3: both }, true], undefined],
  ])('%s', async (_, given, from) => {
    const { deps, asked } = cluster(...given);
    const { releases: [row, unknown] = [] } = await releases(deps)({ app: 'shop' }, call);
    expect([row?.hasImages, row?.imagesFrom]).toEqual([from === 'n1', from === 'n1' ? '' : (from ?? '')]);
    expect([unknown?.hasImages, unknown?.imagesFrom]).toEqual([false, '']);
    if (from === 'n1') expect(asked).toEqual(['n1']);
    const about = { app: 'shop', master: 'n1', live: ['n1', 'n2', 'n3'], signal };
    const found = from === undefined ? { ...images, node: 'n1', areLost: true } : { ...images, node: from };
    expect(await locateImages(deps, about, images)).toEqual(found);
  });

  it('and not where the master does not answer', async () => {
    const { deps } = cluster({ n2: both });
    const { problem, releases: rows = [] } = await releases(deps)({ app: 'shop' }, call);
    expect([problem, rows[0]?.hasImages, rows[0]?.imagesFrom]).toEqual(['n1: n1 is away', false, '']);
  });
});
