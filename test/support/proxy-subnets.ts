import type { ProxySubnets } from '../../src/handlers/tenants/proxy-subnets.ts';

/** For tests without Consul, which create no app's proxy network or leave its subnet to Docker. */
export const SUBNETS_FROM_POOLS: ProxySubnets = {
  choose: async () => undefined,
  proxyAddressIn: () => undefined,
};
