import { isIPv4 } from 'node:net';
import { isPrivateAddress } from '../../lib/ip-addresses.ts';
import type { SshHost } from './ssh.ts';

/**
 * Returns the address at which clients reach a node that has a private address: the public address
 * that SSH connects to, or else the only one on its interfaces. Returns undefined if there is none.
 */
export function choosePublicAddress(
  nodeAddress: string,
  ownAddresses: readonly string[],
  { address, isDirect }: SshHost,
): string | undefined {
  if (!isIPv4(nodeAddress) || !isPrivateAddress(nodeAddress)) return undefined;
  if (address && !isPrivateAddress(address) && (isDirect || ownAddresses.includes(address))) return address;
  const publicAddresses = ownAddresses.filter((each) => !isPrivateAddress(each));
  return publicAddresses.length === 1 ? publicAddresses[0] : undefined;
}

/** Returns a warning if other nodes would reach a node by a public IPv4 address. */
export function publicAddressWarning(address: string): string | undefined {
  if (!isIPv4(address) || isPrivateAddress(address)) return undefined;
  return (
    `${address} is a public address. Close the internal ports with \`covey cluster firewall\`. ` +
    'covey does not encrypt the connections that containers open to other nodes (docs/reference/network.md, "Traffic between nodes").'
  );
}
