import { isIPv4 } from 'node:net';
import { fileURLToPath } from 'node:url';
import { z } from 'zod';
import { runCommand } from '../../../lib/command.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { isInNetworks } from '../../../lib/ip-addresses.ts';
import type { FloatingIpSettings } from './settings.ts';

const ADVERTISE = fileURLToPath(new URL('./advertise.py', import.meta.url));
const COMMAND_TIMEOUT_MS = 5_000;
/** An address that is added later than this could outlive the lease's safety margin. */
const HOLD_TIMEOUT_MS = 1_500;

const addressSchema = z.object({
  local: z.string(),
  prefixlen: z.number(),
  dynamic: z.boolean().default(false),
  preferred_life_time: z.number(),
});
const linksSchema = z.array(
  z.object({
    ifname: z.string(),
    flags: z.array(z.string()),
    link_type: z.string().default(''),
    address: z.string().default(''),
    addr_info: z.array(addressSchema).default([]),
  }),
);

/** A floating address with this node's interface for it. */
export interface AddressBinding {
  address: string;
  device: string;
  /** Empty if the interface has no neighbors to notify. */
  mac: string;
}

/** The machine's network interfaces. Errors: those of `runCommand`. */
export interface HostNetwork {
  /**
   * Chooses an interface for each address. With a hook, an address that the machine already has
   * is omitted. Errors: `refused` if this node cannot hold the addresses.
   */
  bindings(settings: FloatingIpSettings, signal: AbortSignal): Promise<AddressBinding[]>;
  /** Adds the address, or extends its lifetime. The kernel removes it after `seconds`. */
  hold(binding: AddressBinding, seconds: number, signal: AbortSignal): Promise<void>;
  /** Removes the address if covey has added it. */
  drop(binding: AddressBinding): Promise<void>;
  /** Updates the ARP or neighbor caches of the other machines. */
  announce(binding: AddressBinding, signal: AbortSignal): Promise<void>;
  /** Returns whether another machine responds to ARP for the address. Always false for IPv6. */
  isInUse(binding: AddressBinding, signal: AbortSignal): Promise<boolean>;
}

const hostPrefixOf = (address: string): number => (isIPv4(address) ? 32 : 128);

const isAddedByCovey = (info: z.output<typeof addressSchema>): boolean =>
  info.dynamic && info.preferred_life_time === 0 && info.prefixlen === hostPrefixOf(info.local);

export function createHostNetwork(run: typeof runCommand = runCommand): HostNetwork {
  const timeoutMs = COMMAND_TIMEOUT_MS;
  const target = ({ address, device }: AddressBinding): string[] => [
    `${address}/${hostPrefixOf(address)}`,
    'dev',
    device,
  ];
  const readLinks = async (signal?: AbortSignal): Promise<z.output<typeof linksSchema>> =>
    linksSchema.parse(JSON.parse((await run('ip', ['-json', 'address'], { signal, timeoutMs })).stdout));

  return {
    bindings: async (settings, signal) => {
      const links = await readLinks(signal);
      return settings.addresses.flatMap((address) => chooseBinding(address, settings, links) ?? []);
    },
    hold: async (binding, seconds, signal) => {
      // With `preferred_lft 0`, outgoing connections do not use the address as their source.
      const options = [
        'valid_lft',
        `${seconds}`,
        'preferred_lft',
        '0',
        ...(isIPv4(binding.address) ? [] : ['nodad']),
      ];
      await run('ip', ['address', 'replace', ...target(binding), ...options], {
        signal,
        timeoutMs: HOLD_TIMEOUT_MS,
      });
    },
    drop: async (binding) => {
      const link = (await readLinks()).find(({ ifname }) => ifname === binding.device);
      if (link?.addr_info.some((info) => info.local === binding.address && isAddedByCovey(info)))
        await run('ip', ['address', 'del', ...target(binding)], { timeoutMs });
    },
    announce: async ({ address, device, mac }, signal) => {
      if (mac === '') return;
      if (isIPv4(address))
        await run('arping', ['-U', '-c', '1', '-I', device, address], { signal, timeoutMs });
      else await run('python3', ['-I', ADVERTISE, address, device, mac], { signal, timeoutMs });
    },
    isInUse: async ({ address, device, mac }, signal) => {
      if (mac === '' || !isIPv4(address)) return false;
      const args = ['-D', '-c', '2', '-I', device, address];
      return (await run('arping', args, { signal, timeoutMs, accept: [0, 1] })).exitCode === 1;
    },
  };
}

function chooseBinding(
  address: string,
  { device, hook }: FloatingIpSettings,
  links: z.output<typeof linksSchema>,
): AddressBinding | undefined {
  const ownAddresses = (link: (typeof links)[number]) =>
    link.addr_info.filter((info) => !isAddedByCovey(info));
  if (links.flatMap(ownAddresses).some(({ local }) => local === address)) {
    if (hook !== '') return undefined;
    throw new CoveyError('refused', `${address} is already part of the node's network configuration.`, {
      hint: 'Remove it there, or choose an unused address.',
    });
  }
  const link = links.find((each) =>
    device === ''
      ? isInNetworks(
          address,
          ownAddresses(each).map(({ local, prefixlen }) => `${local}/${prefixlen}`),
        )
      : each.ifname === device,
  );
  // A cloud provider routes the address to the machine, which only has to accept it.
  if (link === undefined && device === '' && hook !== '') return { address, device: 'lo', mac: '' };
  if (!link?.flags.includes('LOWER_UP'))
    throw new CoveyError(
      'refused',
      `The node has no connected interface ${device || `in the subnet of ${address}`}.`,
      {
        hint: "Choose an address in the nodes' subnet, or name the interface with `--interface`.",
      },
    );
  const hasNeighbors = link.link_type === 'ether' && !link.flags.includes('NOARP');
  return { address, device: link.ifname, mac: hasNeighbors ? link.address : '' };
}
