import { BlockList, isIPv4 } from 'node:net';

const notPublic = new BlockList();
notPublic.addSubnet('10.0.0.0', 8);
notPublic.addSubnet('172.16.0.0', 12);
notPublic.addSubnet('192.168.0.0', 16);
notPublic.addSubnet('100.64.0.0', 10); // shared address space, which Tailscale uses
notPublic.addSubnet('169.254.0.0', 16);
notPublic.addSubnet('127.0.0.0', 8);

/** Returns a warning if other nodes would reach a node by a public IPv4 address. */
export function publicAddressWarning(address: string): string | undefined {
  if (!isIPv4(address) || notPublic.check(address)) return undefined;
  return (
    `${address} is a public address, and plain HTTP and the ports of apps are not encrypted between nodes. ` +
    'Pass an address on a private network or VPN with `--address` (docs/guides/network.md, "Traffic between nodes").'
  );
}
