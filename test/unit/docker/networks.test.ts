import type Docker from 'dockerode';
import { expect, it } from 'vitest';
import type { Call } from '../../../src/docker/docker-call.ts';
import { networkCalls } from '../../../src/docker/networks.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

const call: Call = (_what, _options, work) => work(new AbortController().signal);

/**
 * A Docker with address pools for so many further networks; what was made and removed, in order.
 */
function docker(pools: number, left: Record<string, number> = {}) {
  const did: string[] = [];
  let made = 0;
  const fake = {
    listNetworks: async () =>
      Object.entries(left).map(([Id, seconds]) => ({
        Id,
        Name: Id,
        Created: new Date(Date.now() - seconds * 1_000).toISOString(),
      })),
    createNetwork: async ({ IPAM }: { IPAM?: { Config: unknown } }) => {
      if (made === pools) throw new CoveyError('failed', 'no pool is left');
      made += 1;
      did.push(`make ${made}${IPAM ? ` ${JSON.stringify(IPAM.Config)}` : ''}`);
      return { id: String(made) };
    },
    getNetwork: (id: string) => ({ remove: async () => void did.push(`remove ${id}`) }),
  };
  return { did, ...networkCalls(fake as unknown as Docker, call) };
}

it('tries all networks at a time, and leaves none, also where one cannot be made', async () => {
  const roomy = docker(2);
  expect(
    await roomy.networkProblem([{}, { subnets: [{ subnet: '10.9.0.0/24', gateway: '10.9.0.1' }] }]),
  ).toBe(undefined);
  expect(roomy.did).toEqual([
    ...['make 1', 'make 2 [{"Subnet":"10.9.0.0/24","Gateway":"10.9.0.1"}]'],
    ...['remove 1', 'remove 2'],
  ]);
  const full = docker(1);
  expect(await full.networkProblem([{}, {}])).toBe('no pool is left');
  expect(full.did).toEqual(['make 1', 'remove 1']);
});

it('removes what a peer left that died in the middle, and not what another one is trying', async () => {
  const { did, networkProblem } = docker(9, { old: 3_600, young: 1 });
  await networkProblem([{}]);
  expect(did).toEqual(['remove old', 'make 1', 'remove 1']);
});

it('leaves a network of a project where others are on it, and removes the next', async () => {
  const removed: string[] = [];
  const failing = (statusCode: number) => {
    const fake = {
      listNetworks: async () => ['joined', 'own'].map((Id) => ({ Id, Name: Id })),
      getNetwork: (id: string) => ({
        remove: async () => {
          if (id === 'joined') throw new CoveyError('failed', 'it has containers', { cause: { statusCode } });
          removed.push(id);
        },
      }),
    };
    return networkCalls(fake as unknown as Docker, call);
  };
  await failing(403).removeNetworks('shop');
  expect(removed).toEqual(['own']);
  await expect(failing(500).removeNetworks('shop')).rejects.toThrow('it has containers');
});
