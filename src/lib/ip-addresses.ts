import { BlockList, isIP, SocketAddress } from 'node:net';

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 6 ? 'ipv6' : 'ipv4');

/** @param networks each as `ADDRESS/PREFIX` */
export function isInNetworks(address: string, networks: readonly string[]): boolean {
  const list = new BlockList();
  for (const [base = '', prefix] of networks.map((network) => network.split('/')))
    list.addSubnet(base, Number(prefix), familyOf(base));
  return list.check(address, familyOf(address));
}

const PRIVATE_NETWORKS = [
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10', // shared address space, which Tailscale uses
  '169.254.0.0/16',
  '127.0.0.0/8',
  'fc00::/7',
  'fe80::/10',
  '::1/128',
];

/** Returns whether clients on the internet cannot reach the address. */
export const isPrivateAddress = (address: string): boolean => isInNetworks(address, PRIVATE_NETWORKS);

/** Returns the standard spelling of an IPv6 address. Any other text is returned unchanged. */
export const canonicalAddress = (address: string): string =>
  isIP(address) === 6 ? new SocketAddress({ address, family: 'ipv6' }).address : address;
