import { isIPv4 } from 'node:net';
import { isPrivateAddress } from '../../lib/ip-addresses.ts';

/** Returns a warning if other nodes would reach a node by a public IPv4 address. */
export function publicAddressWarning(address: string): string | undefined {
  if (!isIPv4(address) || isPrivateAddress(address)) return undefined;
  return (
    `${address} is a public address, and plain HTTP and the ports of apps are not encrypted between nodes. ` +
    'Pass an address on a private network or VPN with `--address` (docs/guides/network.md, "Traffic between nodes").'
  );
}
