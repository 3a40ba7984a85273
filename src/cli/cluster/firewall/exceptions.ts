import { isIP } from 'node:net';
import { CoveyError } from '../../../lib/errors.ts';

const MAX_EXCEPTIONS = 100;

/**
 * Converts a value of `--allow` to an entry of node/firewall, such as `tcp 9100` or
 * `from 10.0.0.0/8`. Errors: `invalid`.
 */
export function parseFirewallException(text: string): string {
  const entry = parsePorts(text) ?? parseNetwork(text);
  if (entry !== undefined) return entry;
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid port, address or network.`, {
    hint: 'Use ports from 1 to 65535, as in `9100` or `60000-61000/udp`, an IP address, or the first address of a network with its prefix length, as in `10.1.0.0/16`.',
  });
}

/** Returns the exceptions after a change. Errors: `invalid` if there are too many. */
export function changeFirewallExceptions(
  current: readonly string[],
  added: readonly string[],
  removed: readonly string[],
): string[] {
  const entries = [...new Set([...current, ...added])].filter((entry) => !removed.includes(entry));
  if (entries.length <= MAX_EXCEPTIONS) return entries;
  throw new CoveyError('invalid', `A node can have at most ${MAX_EXCEPTIONS} firewall exceptions.`, {
    hint: 'Use port ranges and networks, or remove exceptions with `--disallow`.',
  });
}

function parsePorts(text: string): string | undefined {
  const [, first, last = first, protocol = 'tcp'] =
    /^([1-9]\d*)(?:-([1-9]\d*))?(?:\/(tcp|udp))?$/.exec(text) ?? [];
  if (first === undefined || Number(first) > Number(last) || Number(last) > 65_535) return undefined;
  return `${protocol} ${first === last ? first : `${first}-${last}`}`;
}

/** Returns the form in which ufw stores a network, so that node/firewall recognizes its own rule. */
function parseNetwork(text: string): string | undefined {
  const [, given = '', prefix] = /^([\d.]+|[\da-f:]+)(?:\/([1-9]\d{0,2}))?$/i.exec(text) ?? [];
  if (isIP(given) === 0) return undefined;
  const address = isIP(given) === 4 ? given : new URL(`http://[${given}]`).hostname.slice(1, -1);
  const bits = addressBits(address);
  const length = Number(prefix ?? bits.length);
  if (length > bits.length || bits.includes('1', length) || !bits.includes('1')) return undefined;
  return `from ${address}${length === bits.length ? '' : `/${length}`}`;
}

function addressBits(address: string): string {
  const toBits = (part: string, radix: number, width: number) =>
    (part.match(/\w+/g) ?? [])
      .map((group) => Number.parseInt(group, radix).toString(2).padStart(width, '0'))
      .join('');
  if (isIP(address) === 4) return toBits(address, 10, 8);
  const [head = '', tail = ''] = address.split('::').map((part) => toBits(part, 16, 16));
  return head.padEnd(128 - tail.length, '0') + tail;
}
