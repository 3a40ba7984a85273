import { readFile } from 'node:fs/promises';
import { ifExists, readIfExists } from '../lib/files.ts';
import { shareReads } from '../lib/shared-reads.ts';

/** The state codes of `/proc/net/tcp` and `udp` for established, half-closed and listening sockets. */
const ESTABLISHED = '01';
const HALF_CLOSED = ['05', '08'];
/** The states in which data can still be sent or received, including the handshake. */
const OPEN_STATES = [ESTABLISHED, ...HALF_CLOSED, '02', '03', '04'];
const LISTENING: Record<string, string> = { tcp: '0A', udp: '07' };

export interface KernelListener {
  port: number;
  protocol: 'tcp' | 'udp';
  /** In the kernel's hexadecimal format. Empty means all addresses. */
  address: string;
  /** Identifies the socket in both the kernel's table and the file descriptors of a process. */
  inode: string;
}

/** Returns the listening sockets in `/proc/net/tcp`, `tcp6`, `udp` or `udp6`. */
export function parseListeners(
  table: string,
  protocol: KernelListener['protocol'] = 'tcp',
): KernelListener[] {
  return table
    .split('\n')
    .slice(1)
    .flatMap((line) => {
      const [, local = '', , state, , , , , , inode] = line.trim().split(/\s+/);
      const [address = '', port = ''] = local.split(':');
      if (state !== LISTENING[protocol] || inode === undefined) return [];
      return [{ port: Number.parseInt(port, 16), protocol, address: address.replace(/^0+$/, ''), inode }];
    });
}

/**
 * Whether the listener prevents binding its port at an IPv4 address. `0.0.0.0` means all IPv4
 * addresses, and an empty string includes IPv6.
 */
export function blocksBindAddress(
  { address }: Pick<KernelListener, 'address'>,
  bindAddress: string,
): boolean {
  if (bindAddress === '0.0.0.0')
    return address.length <= IPV4_HEX_LENGTH || address.startsWith(IPV4_MAPPED_PREFIX);
  return address === '' || bindAddress === '' || toKernelFormats(bindAddress).includes(address);
}

/** Returns the node's TCP connections, which include those of HAProxy and of Docker's port proxy. */
export async function readNodeConnections(): Promise<string> {
  const tables = ['tcp', 'tcp6'].map((name) => ifExists(readFile(`/proc/net/${name}`, 'utf8')));
  return (await Promise.all(tables)).join('\n');
}

/** Counts the connections in `/proc/net/tcp` or `tcp6` that lead to one of the IPv4 addresses. */
export function countConnectionsTo(table: string, addresses: readonly string[]): number {
  const targets = new Set(addresses.flatMap(toKernelFormats));
  return table.split('\n').filter((line) => {
    const [, , remote = '', state] = line.trim().split(/\s+/);
    return state === ESTABLISHED && targets.has(remote.slice(0, remote.indexOf(':')));
  }).length;
}

/** Counts the connections in `/proc/net/tcp` or `tcp6` whose local end has this IPv4 address. */
export function countConnectionsFrom(table: string, address: string): number {
  const sources = toKernelFormats(address);
  return table.split('\n').filter((line) => {
    const [, local = '', , state = ''] = line.trim().split(/\s+/);
    return OPEN_STATES.includes(state) && sources.includes(local.slice(0, local.indexOf(':')));
  }).length;
}

/** One end of a TCP connection over IPv4. */
export interface Endpoint {
  address: string;
  port: number;
}

/** Returns the connections in `/proc/net/tcp` that can still carry data. */
export function listOutgoingConnections(table: string): { localPort: number; remote: Endpoint }[] {
  const lines = table.matchAll(/^\s*\d+: \w{8}:(\w{4}) (\w{8}):(\w{4}) (\w\w) /gm);
  return [...lines]
    .filter(([, , , , state = '']) => [ESTABLISHED, ...HALF_CLOSED].includes(state))
    .map(([, localPort = '', address = '', port = '']) => ({
      localPort: Number.parseInt(localPort, 16),
      remote: {
        address: Buffer.from(address, 'hex').toReversed().join('.'),
        port: Number.parseInt(port, 16),
      },
    }));
}

/** Parses `ADDRESS:PORT`. Returns undefined for any other text, including an IPv6 address. */
export function parseEndpoint(text: string): Endpoint | undefined {
  const [, address, port] = /^(\d+(?:\.\d+){3}):(\d{1,5})$/.exec(text) ?? [];
  return address === undefined ? undefined : { address, port: Number(port) };
}

/** The kernel's tables are slow to read, so calls within this time share one read. */
const TABLE_READ_WINDOW_MS = 100;

/** Returns a function that reads one of the kernel's tables, which is empty if it is missing. */
export const createKernelTableReader = (
  directory = '/proc/net',
): ((table: 'tcp' | 'nf_conntrack') => Promise<string>) =>
  shareReads(async (table) => (await readIfExists(`${directory}/${table}`)) ?? '', TABLE_READ_WINDOW_MS);

/**
 * Whether `/proc/net/tcp` has a connection whose other end is `client`.
 * @param server the connection's local end. Default: any.
 */
export function hasConnectionFrom(table: string, client: Endpoint, server?: Endpoint): boolean {
  const ends = (server ? [server, client] : [client]).map(
    ({ address, port }) =>
      `${toKernelFormats(address)[0]}:${port.toString(16).toUpperCase().padStart(4, '0')}`,
  );
  return table.includes(` ${ends.join(' ')} ${ESTABLISHED} `);
}

/**
 * Returns the original source address of the TCP connection that other machines see as coming from
 * `client`, according to `/proc/net/nf_conntrack`.
 */
export function translatedSourceOf(table: string, { address, port }: Endpoint): string | undefined {
  // Each line has the original direction, and then the direction of the replies.
  const replies = `dst=${address.replaceAll('.', '[.]')} sport=\\d+ dport=${port} `;
  return new RegExp(` ESTABLISHED src=(\\S+) .* src=\\S+ ${replies}`).exec(table)?.[1];
}

/**
 * Returns the kernel's spellings of an IPv4 address, plain and mapped to IPv6. The kernel reverses
 * the bytes of each word.
 */
function toKernelFormats(address: string): string[] {
  const bytes = address.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0'));
  const word = bytes.toReversed().join('').toUpperCase();
  return [word, `${IPV4_MAPPED_PREFIX}${word}`];
}

/** The length of an IPv4 address in the kernel's format, and its prefix if mapped to IPv6. */
const IPV4_HEX_LENGTH = 8;
const IPV4_MAPPED_PREFIX = '0000000000000000FFFF0000';
