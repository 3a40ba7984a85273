import type Docker from 'dockerode';
import { expect, it } from 'vitest';
import type { RunDockerRequest } from '../../../src/docker/docker-call.ts';
import { createNetworkApi } from '../../../src/docker/networks.ts';

const MTU = 'com.docker.network.driver.mtu';
const call: RunDockerRequest = (_action, _options, run) => run(new AbortController().signal);

it.each([
  ['gets the MTU of cluster_default', { [MTU]: '1450' }, '1450'],
  ["keeps Docker's default MTU if cluster_default sets none", {}, undefined],
])("a tenant's network %s", async (_name, Options, expected) => {
  const created: Record<string, string>[] = [];
  const docker = {
    listNetworks: async () => [
      { Name: 'cluster_default_old', Options: { [MTU]: '9000' } },
      { Name: 'cluster_default', Options },
    ],
    createNetwork: async (network: { Options: Record<string, string> }) => created.push(network.Options),
  };
  await createNetworkApi(docker as unknown as Docker, call).createNetwork('tenant', { bridge: 'br0' });
  expect(created.map((options) => options[MTU])).toEqual([expected]);
});
