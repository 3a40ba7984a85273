import { createHash } from 'node:crypto';
import { BlockList, isIPv4 } from 'node:net';

/** A range from which Docker allocates subnets with the prefix length `Size`. */
export interface AddressPool {
  Base: string;
  Size: number;
}

/** The 31 subnets that Docker uses unless `default-address-pools` is set. */
const BUILT_IN_POOLS: readonly AddressPool[] = [
  { Base: '172.17.0.0/16', Size: 16 },
  { Base: '172.18.0.0/15', Size: 16 },
  { Base: '172.20.0.0/14', Size: 16 },
  { Base: '172.24.0.0/13', Size: 16 },
  { Base: '192.168.0.0/16', Size: 20 },
];

/**
 * The prefix length of the networks of an app with settings. They share the subnets of Docker's pools,
 * which would otherwise be used up by about 30 apps.
 */
export const APP_SUBNET_PREFIX = 22;

/**
 * Returns an upper bound for the number of networks that Docker can still create. Docker also skips
 * the subnets that overlap a route of the host.
 * @param used the subnets of the existing networks
 * @param minPrefix the prefix length of the networks, if they may be smaller than a pool's subnets
 */
export function countFreeSubnets(
  configured: readonly AddressPool[] | null | undefined,
  used: readonly string[],
  minPrefix = 0,
): number {
  const taken = used.map(parseSubnet).filter(({ address }) => isIPv4(address));
  let free = 0;
  for (const { Base, Size } of configured?.length ? configured : BUILT_IN_POOLS) {
    const size = Math.max(Size, minPrefix);
    const { address, prefix } = parseSubnet(Base);
    if (!isIPv4(address)) continue;
    const pool = new BlockList();
    pool.addSubnet(address, prefix);
    // Several smaller subnets may share one of the pool's.
    const blocks = new Map<number, number>();
    for (const subnet of taken.filter((each) => pool.check(each.address))) {
      const first = addressToNumber(subnet.address);
      blocks.set(Math.floor(first / 2 ** (32 - size)), 2 ** Math.max(0, size - subnet.prefix));
    }
    free += Math.max(0, 2 ** (size - prefix) - [...blocks.values()].reduce((sum, each) => sum + each, 0));
  }
  return free;
}

/** Divides an IPv4 range into subnets with this prefix length. A smaller range is returned as it is. */
export function subnetsIn(range: string, length: number): string[] {
  const { address, prefix } = parseSubnet(range);
  if (prefix >= length) return [range];
  const first = addressToNumber(address) - (addressToNumber(address) % 2 ** (32 - prefix));
  return Array.from(
    { length: 2 ** (length - prefix) },
    (_, index) => `${numberToAddress(first + index * 2 ** (32 - length))}/${length}`,
  );
}

/** Returns a test for whether an IPv4 subnet overlaps none of the `used` ones, which may include IPv6. */
export function isFreeOf(used: readonly string[]): (subnet: string) => boolean {
  const boundsOf = (subnet: string) => {
    const { address, prefix } = parseSubnet(subnet);
    const first = addressToNumber(address) - (addressToNumber(address) % 2 ** (32 - prefix));
    return { first, end: first + 2 ** (32 - prefix) };
  };
  const taken = used.filter((each) => isIPv4(parseSubnet(each).address)).map(boundsOf);
  return (subnet) => {
    const { first, end } = boundsOf(subnet);
    return !taken.some((each) => each.first < end && first < each.end);
  };
}

/** Returns the last address of an IPv4 subnet that a host can have. Docker assigns it last. */
export function lastAddressOf(subnet: string): string {
  const { address, prefix } = parseSubnet(subnet);
  return numberToAddress(addressToNumber(address) + 2 ** (32 - prefix) - 2);
}

/** A VPN replaces the default route with two or more routes of a shorter prefix than this. */
const MIN_ROUTE_PREFIX = 8;

/** Returns the destinations in `/proc/net/route`, except those that stand for the whole internet. */
export function parseRouteTable(table: string): string[] {
  const toNumber = (hex: string) => Buffer.from(hex, 'hex').readUInt32LE();
  return table.split('\n').flatMap((line) => {
    const [, destination = '', , , , , , mask = ''] = line.split(/\s+/);
    if (![destination, mask].every((each) => /^[\dA-F]{8}$/.test(each))) return [];
    const prefix = Math.clz32(~toNumber(mask));
    return prefix < MIN_ROUTE_PREFIX ? [] : [`${numberToAddress(toNumber(destination))}/${prefix}`];
  });
}

/**
 * Divides an IPv4 subnet into halves. Docker assigns addresses from the `dynamicRange` only, so it never
 * gives away the fixed address of a stopped container.
 */
export function splitSubnet(subnet: string): { gateway: string; dynamicRange: string; fixedRange: string } {
  const { address, prefix } = parseSubnet(subnet);
  const first = addressToNumber(address);
  return {
    gateway: numberToAddress(first + 1),
    dynamicRange: `${address}/${prefix + 1}`,
    fixedRange: `${numberToAddress(first + 2 ** (31 - prefix))}/${prefix + 1}`,
  };
}

/**
 * Returns an address of a fixed range that is not `taken`, or undefined if there is none. The search starts
 * at a hash of the service's name, so the result rarely depends on the other services.
 */
export function findFreeAddress(
  range: string,
  service: string,
  taken: readonly string[],
): string | undefined {
  const { address, prefix } = parseSubnet(range);
  const count = 2 ** (32 - prefix) - 1; // The last address is the subnet's broadcast address.
  const start = createHash('sha256').update(service).digest().readUInt32BE();
  for (let offset = 0; offset < count; offset++) {
    const candidate = numberToAddress(addressToNumber(address) + ((start + offset) % count));
    if (!taken.includes(candidate)) return candidate;
  }
  return undefined;
}

const addressToNumber = (address: string): number =>
  address.split('.').reduce((sum, byte) => sum * 256 + Number(byte), 0);

const numberToAddress = (value: number): string =>
  [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join('.');

function parseSubnet(subnet: string): { address: string; prefix: number } {
  const [address = '', prefix] = subnet.split('/');
  return { address, prefix: Number(prefix) };
}
