import { isIP } from 'node:net';

/** The cluster settings `addresses.NAME`: the networks of each list, by its name. */
export type AddressLists = ReadonlyMap<string, readonly string[]>;

const NO_ADDRESS_LISTS: AddressLists = new Map();

/** No IP address has this form. */
export const isAddressListName = (text: string): boolean => /^[a-z][a-z\d-]{0,39}$/.test(text);

/**
 * Returns the addresses and networks that the entries of a rule admit. A missing list admits no
 * client, and neither does an entry that is invalid because the record was edited manually.
 */
export function resolveClientAddresses(from: readonly string[], lists = NO_ADDRESS_LISTS): string[] {
  const networks = from.flatMap((entry) => {
    if (isAddressListName(entry)) return lists.get(entry) ?? [];
    return networkFaultOf(entry) === undefined ? entry : [];
  });
  return [...new Set(networks)];
}

/** The first 96 bits of an IPv4 address in IPv6 notation. HAProxy compares IPv4 clients in that form too. */
const IPV4_MAPPED_BITS = `${'0'.repeat(80)}${'1'.repeat(16)}`;

/** Returns the reason why a text is not an IP address or a network (CIDR), or undefined if it is one. */
export function networkFaultOf(text: string): string | undefined {
  const [, address = '', length] = /^([\da-f.:]+)(?:\/(0|[1-9]\d{0,2}))?$/i.exec(text) ?? [];
  if (isIP(address) === 0) return 'is not an IP address or a network';
  const bits = bitsOf(address);
  const prefix = Number(length ?? bits.length);
  if (prefix > bits.length) return `has a prefix of more than ${bits.length} bits`;
  if (prefix === 0) return 'would admit every client';
  // Otherwise a typing error such as /3 for /32 would admit a large part of the internet.
  if (bits.includes('1', prefix)) return 'has bits set after its prefix';
  if (isIP(address) === 6 && IPV4_MAPPED_BITS.startsWith(bits.slice(0, Math.min(prefix, 96))))
    return 'contains IPv4 addresses in IPv6 notation';
  return undefined;
}

/** Returns the standard spelling of a valid IP address. An IPv6 address has only hexadecimal groups in it. */
export const normalizeAddress = (address: string): string =>
  isIP(address) === 6 ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;

/** Returns what counts as one client: an IPv4 address, or the /64 of an IPv6 address, which one subscriber has. */
export const clientNetworkOf = (address: string): string =>
  isIP(address) === 6 && !/[%.]/.test(address) ? bitsOf(address).slice(0, 64) : address;

/** Returns the family and the prefix of a valid network. They start with those of each network around it. */
export function networkBitsOf(network: string): string {
  const [address = '', length = 128] = network.split('/');
  return `${isIP(address)}${bitsOf(address).slice(0, Number(length))}`;
}

/** Returns an IP address as a string of 32 or 128 binary digits. */
function bitsOf(address: string): string {
  const toBits = (groups: readonly string[], radix: number, width: number): string =>
    groups.map((group) => Number.parseInt(group, radix).toString(2).padStart(width, '0')).join('');
  if (isIP(address) === 4) return toBits(address.split('.'), 10, 8);
  const [head = '', tail = ''] = normalizeAddress(address)
    .split('::')
    .map((half) => toBits(half.split(':').filter(Boolean), 16, 16));
  return head + tail.padStart(128 - head.length, '0');
}
