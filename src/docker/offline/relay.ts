import type { AllowedHost } from '../../app/definition/allowed-hosts.ts';
import type { Engine } from '../engine.ts';
import { RELAY_NAME_PREFIX } from './model.ts';

/** "This network", loopback, link-local (which has the cloud's metadata service), multicast and broadcast. */
const NEVER_RELAYED = ['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3'];

/**
 * Passes TCP connections on to the same port of one host, without reading them. It checks the
 * addresses of each lookup, because the owner of a name can change them at any time. Its first output
 * reports that it listens.
 */
const RELAY_SCRIPT = `
const { host, ports, forbidden } = JSON.parse(process.argv[1]);
const [dns, net, os] = ['dns', 'net', 'os'].map((name) => require('node:' + name));
const blocked = new net.BlockList();
const own = Object.values(os.networkInterfaces()).flat().map(({ address }) => address);
for (const [address, bits = 32] of [...forbidden, ...own].map((range) => range.split('/')))
  if (net.isIPv4(address)) blocked.addSubnet(address, Number(bits));

function lookup(name, _options, callback) {
  dns.lookup(name, { family: 4, all: true }, (error, found) => {
    const refused = found?.find(({ address }) => blocked.check(address));
    callback(refused ? new Error(refused.address + ' is a local address or that of a node') : error, found);
  });
}

function relay(client) {
  const port = client.localPort;
  const server = net.connect({ host, port, lookup, autoSelectFamily: true, allowHalfOpen: true, noDelay: true });
  server.on('error', ({ code, message }) => {
    console.log('Cannot relay to ' + host + ':' + port + ': ' + (message || code));
    client.resetAndDestroy();
  });
  client.on('error', () => server.destroy());
  client.pipe(server).pipe(client);
}

const listen = (port) =>
  new Promise((resolve) => net.createServer({ allowHalfOpen: true, noDelay: true }, relay).listen(port, '0.0.0.0', resolve));
Promise.all(ports.map(listen)).then(() => console.log('Relaying to ' + host + ' on ' + ports.join(', ')));
process.on('SIGTERM', () => process.exit(0));
`;

/** Returns the command of a relay, for an image that has `node`. */
export const relayCommand = ({ host, ports }: AllowedHost, nodeAddresses: readonly string[]): string[] => [
  ...['node', '--eval', RELAY_SCRIPT],
  JSON.stringify({ host, ports, forbidden: [...NEVER_RELAYED, ...nodeAddresses] }),
];

export const isRelay = (container: string): boolean => container.startsWith(RELAY_NAME_PREFIX);

/** Removes the relays of a network, except the `retained` ones, and returns the names of those that exist. */
export async function removeRelays(
  engine: Pick<Engine, 'containersByNetwork' | 'removeContainer'>,
  network: string,
  { retained = [], signal }: { retained?: readonly string[]; signal: AbortSignal | undefined },
): Promise<string[]> {
  const relays = ((await engine.containersByNetwork({ signal })).get(network) ?? []).filter(isRelay);
  for (const name of relays.filter((each) => !retained.includes(each)))
    await engine.removeContainer(name, { force: true, signal });
  return relays.filter((each) => retained.includes(each));
}
