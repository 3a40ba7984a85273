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

/** From the outermost to the innermost. `special` addresses include the clouds' metadata services. */
const ADDRESS_SCOPES = ['public', 'private', 'loopback', 'special'] as const;
export type AddressScope = (typeof ADDRESS_SCOPES)[number];

const LOOPBACK_NETWORKS = ['127.0.0.0/8', '::1/128'];
const SPECIAL_NETWORKS = [
  '0.0.0.0/8',
  '169.254.0.0/16',
  '100.100.100.200/32',
  '::/96',
  'fe80::/10',
  'fd00:ec2::254/128',
];
/** IPv4 ranges that are neither private nor on the internet. Azure's host agent has the last one. */
const RESERVED_NETWORKS = ['192.0.0.0/24', '198.18.0.0/15', '224.0.0.0/3', '168.63.129.16/32'];
const GLOBAL_IPV6 = ['2000::/3'];

/** Classifies an address, to decide whether an untrusted party may make a node connect to it. */
export function addressScopeOf(address: string): AddressScope {
  if (isInNetworks(address, LOOPBACK_NETWORKS)) return 'loopback';
  if (isInNetworks(address, SPECIAL_NETWORKS)) return 'special';
  const isGlobal =
    isIP(address) === 6 ? isInNetworks(address, GLOBAL_IPV6) : !isInNetworks(address, RESERVED_NETWORKS);
  return isGlobal && !isPrivateAddress(address) ? 'public' : 'private';
}

/** Whether an address has the given scope, or one further out. */
export const isWithinScope = (address: string, scope: AddressScope): boolean =>
  ADDRESS_SCOPES.indexOf(addressScopeOf(address)) <= ADDRESS_SCOPES.indexOf(scope);

/** Returns the standard spelling of an IPv6 address. Any other text is returned unchanged. */
export const canonicalAddress = (address: string): string =>
  isIP(address) === 6 ? new SocketAddress({ address, family: 'ipv6' }).address : address;
