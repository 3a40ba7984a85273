import { isIPv4 } from 'node:net';
import { isPrivateAddress } from '../../lib/ip-addresses.ts';

/** Returns a warning if other nodes would reach a node by a public IPv4 address. */
export function publicAddressWarning(address: string): string | undefined {
  if (!isIPv4(address) || isPrivateAddress(address)) return undefined;
  return (
    `${address} is a public address. Close the internal ports with \`covey cluster firewall\`. ` +
    'covey does not encrypt the connections that containers open to other nodes (docs/guides/network.md, "Traffic between nodes").'
  );
}
