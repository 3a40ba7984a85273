import { isIP } from 'node:net';
import { z } from 'zod';
import type { KvEntry } from '../../../consul/kv.ts';
import type { SetFloatingIpRequest__Output as SetFloatingIpRequest } from '../../../generated/covey/v1/SetFloatingIpRequest.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { canonicalAddress, isInNetworks } from '../../../lib/ip-addresses.ts';
import { readJson } from '../../../lib/json.ts';
import { assertValidCredentials } from '../credentials.ts';
import { assertHookPath } from '../hook.ts';

const MAX_ADDRESSES = 4;

/** Unspecified, loopback, link-local, multicast and reserved addresses. */
const UNUSABLE_NETWORKS = [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '224.0.0.0/3',
  '::/127',
  'fe80::/10',
  'ff00::/8',
];

/** The value of `covey/floating-ip`. */
const settingsSchema = z.looseObject({
  /** All addresses move together. */
  addresses: z.array(z.string()),
  /** The network interface, or empty to use the one whose subnet contains the address. */
  device: z.string(),
  /** The path of the program that assigns the address at a cloud provider, or empty. */
  hook: z.string(),
  /** The name of the secret that contains the hook's credentials. */
  secret: z.string().optional(),
  /** When the settings were last changed, in Unix milliseconds, and by whom. */
  changed: z.number(),
  by: z.string(),
});

export type FloatingIpSettings = z.output<typeof settingsSchema>;

export interface StoredFloatingIp {
  index: number;
  /** Undefined if the settings are unreadable. */
  settings: FloatingIpSettings | undefined;
}

export const parseFloatingIp = ({ value, modifyIndex }: KvEntry): StoredFloatingIp => ({
  index: modifyIndex,
  settings: readJson(value, settingsSchema),
});

function parseAddress(text: string): string {
  const address = canonicalAddress(text);
  const isPlain = isIP(text) !== 0 && !text.includes('%') && !address.startsWith('::ffff:');
  if (isPlain && !isInNetworks(address, UNUSABLE_NETWORKS)) return address;
  throw new CoveyError('invalid', `${JSON.stringify(text.slice(0, 100))} is not a valid floating IP.`, {
    hint: 'Use a unicast IPv4 or IPv6 address without a prefix length.',
  });
}

/** @throws CoveyError `invalid` */
export function requestedFloatingIp(
  { addresses, device, hook, credentials }: SetFloatingIpRequest,
  by: string,
): FloatingIpSettings {
  if (addresses.length === 0 || addresses.length > MAX_ADDRESSES)
    throw new CoveyError('invalid', `A floating IP needs 1 to ${MAX_ADDRESSES} addresses.`);
  if (!/^(\w[\w.-]{0,14})?$/.test(device))
    throw new CoveyError(
      'invalid',
      `${JSON.stringify(device.slice(0, 100))} is not a valid interface name.`,
      {
        hint: 'Run `ip link` on a node to list its interfaces.',
      },
    );
  if (hook !== '' || Object.keys(credentials).length > 0) assertHookPath(hook);
  assertValidCredentials(credentials);
  return { addresses: [...new Set(addresses.map(parseAddress))], device, hook, changed: Date.now(), by };
}
