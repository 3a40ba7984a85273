import type Docker from 'dockerode';
import { expect, it } from 'vitest';
import type { RunDockerRequest } from '../../../src/docker/docker-call.ts';
import { createNetworkApi } from '../../../src/docker/networks.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

const call: RunDockerRequest = (_action, _options, work) => work(new AbortController().signal);

/**
 * A fake Docker with free address pools for `pools` networks. `did` logs creations and removals.
 * @param leftovers the age in seconds of each existing probe network
 */
function docker(pools: number, leftovers: Record<string, number> = {}) {
  const did: string[] = [];
  let created = 0;
  const fake = {
    listNetworks: async () =>
      Object.entries(leftovers).map(([Id, seconds]) => ({
        Id,
        Name: Id,
        Created: new Date(Date.now() - seconds * 1_000).toISOString(),
      })),
    createNetwork: async ({ IPAM }: { IPAM?: { Config: unknown } }) => {
      if (created === pools) throw new CoveyError('failed', 'no pool is left');
      created += 1;
      did.push(`make ${created}${IPAM ? ` ${JSON.stringify(IPAM.Config)}` : ''}`);
      return { id: String(created) };
    },
    getNetwork: (id: string) => ({ remove: async () => void did.push(`remove ${id}`) }),
  };
  return { did, ...createNetworkApi(fake as unknown as Docker, call) };
}

it('probes all networks together and removes them, even if one cannot be created', async () => {
  const withFreePools = docker(2);
  expect(
    await withFreePools.networkProblem([{}, { subnets: [{ subnet: '10.9.0.0/24', gateway: '10.9.0.1' }] }]),
  ).toBe(undefined);
  expect(withFreePools.did).toEqual([
    ...['make 1', 'make 2 [{"Subnet":"10.9.0.0/24","Gateway":"10.9.0.1"}]'],
    ...['remove 1', 'remove 2'],
  ]);
  const full = docker(1);
  expect(await full.networkProblem([{}, {}])).toBe('no pool is left');
  expect(full.did).toEqual(['make 1', 'remove 1']);
});

it('shares a probe between waiting calls for equal networks, even if one of them is aborted', async () => {
  const { did, networkProblem } = docker(3);
  const aborted = networkProblem([{}], { signal: AbortSignal.abort(new CoveyError('cancelled', 'stop')) });
  const others = Promise.all([networkProblem([{}]), networkProblem([{}]), networkProblem([{ ipv6: true }])]);
  await expect(aborted).rejects.toThrow('stop');
  expect(await others).toEqual([undefined, undefined, undefined]);
  expect(did).toEqual(['make 1', 'remove 1', 'make 2', 'remove 2']);
  expect([await networkProblem([{}]), await networkProblem([{}])]).toEqual([undefined, 'no pool is left']);
});

it('removes the probe networks of a crashed peer, but not those of a running probe', async () => {
  const { did, networkProblem } = docker(9, { old: 3_600, young: 1 });
  await networkProblem([{}]);
  expect(did).toEqual(['remove old', 'make 1', 'remove 1']);
});

it("skips a project's network that is in use, and removes the others", async () => {
  const removed: string[] = [];
  const failing = (statusCode: number) => {
    const fake = {
      listContainers: async () => [],
      listNetworks: async () => ['joined', 'own'].map((Id) => ({ Id, Name: Id })),
      getNetwork: (id: string) => ({
        remove: async () => {
          if (id === 'joined') throw new CoveyError('failed', 'it has containers', { cause: { statusCode } });
          removed.push(id);
        },
      }),
    };
    return createNetworkApi(fake as unknown as Docker, call);
  };
  await failing(403).removeNetworks('shop');
  expect(removed).toEqual(['own']);
  await expect(failing(500).removeNetworks('shop')).rejects.toThrow('it has containers');
});

it("fits the networks of 200 apps with settings into four subnets of Docker's pools", async () => {
  const networks = new Map<string, Docker.NetworkCreateOptions & { Id: string }>();
  let probes = 0;
  const fake = {
    listNetworks: async ({ filters }: { filters: { id?: string[] } }) =>
      [...networks.values()].filter(({ Id }) => filters.id?.includes(Id) ?? true),
    createNetwork: async ({ IPAM, ...network }: Docker.NetworkCreateOptions) => {
      const chosen = IPAM ?? { Driver: 'default', Config: [{ Subnet: `100.${100 + probes++}.0.0/16` }] };
      networks.set(network.Name, { ...network, Id: network.Name, IPAM: chosen });
      return { id: network.Name };
    },
    getNetwork: (id: string) => ({ remove: async () => void networks.delete(id) }),
  };
  const api = createNetworkApi(fake as unknown as Docker, call);
  const plain = { labels: {}, driverOptions: {}, isInternal: false, isAttachable: false };
  const wanted = Array.from({ length: 200 }, (_, index) => ({ ...plain, name: `app${index}_default` }));
  await api.createPlainNetworks(wanted, { hasFixedRange: true });
  expect(new Set([...networks.values()].map(({ IPAM }) => IPAM?.Config?.[0]?.Subnet)).size).toBe(200);
  expect(probes).toBe(4);
});
