// A container sends its replies to the client's address. These routes and rules deliver them to HAProxy instead.
import { z } from 'zod';
import { runCommand } from '../../../lib/command.ts';
import { isChainAttached, type MangleChain, replaceChain } from '../../../lib/iptables.ts';
import { SUBSTITUTE_CLIENT_ADDRESS } from '../../../render/haproxy/published-ports.ts';

/** The source of the peer's probes. No client has it, so a server's ban of a client does not affect them. */
export const REPLY_PROBE_ADDRESS = '192.88.99.98';

/** One bit of the packet mark, which wg-quick, Tailscale and kube-proxy do not use. */
const MARK = '0x10000000';
const MARK_AND_MASK = `${MARK}/${MARK}`;
const ROUTING_TABLE = '7700';

const CHAIN: MangleChain = { family: 4, name: 'COVEY-REPLIES', parent: 'PREROUTING' };
const MARK_REPLIES = [
  ...['-m', 'conntrack', '--ctdir', 'REPLY', '-m', 'socket', '--transparent'],
  ...['-j', 'MARK', '--set-xmark', MARK_AND_MASK],
];

/** The routing rules in the order in which they are added. Each one is added before all others. */
const ROUTING_RULES = [
  ['lookup', ROUTING_TABLE],
  // With `src_valid_mark`, which VPNs set, the kernel looks up the source of a reply too. It must not be local.
  ['iif', 'lo', 'lookup', 'main'],
];

const ruleListSchema = z.array(
  z.object({ priority: z.int(), fwmark: z.string().optional(), table: z.string().optional() }),
);

const ip = (args: readonly string[], signal: AbortSignal) => runCommand('ip', ['-4', ...args], { signal });

/** Makes the substitute addresses local. Unlike an address of an interface, a route is not listed as the node's. */
export async function routeSubstituteAddresses(signal: AbortSignal): Promise<void> {
  for (const address of [SUBSTITUTE_CLIENT_ADDRESS, REPLY_PROBE_ADDRESS])
    await ip(['route', 'replace', 'local', address, 'dev', 'lo', 'proto', 'kernel'], signal);
}

/** Puts covey's routing rules before all others, because that of a VPN may match every packet. */
async function placeRoutingRules(signal: AbortSignal): Promise<void> {
  const all = ruleListSchema.parse(JSON.parse((await ip(['-json', 'rule', 'list'], signal)).stdout));
  const own = all.filter(({ fwmark }) => fwmark === MARK);
  // There is no room before the lowest priorities.
  const other = all.find(({ priority, fwmark }) => fwmark !== MARK && priority > 2 * ROUTING_RULES.length);
  const first = other?.priority ?? 1_000;
  if (own.length === ROUTING_RULES.length && own.every(({ priority }) => priority < first)) return;
  const start = Math.min(first, ...own.map(({ priority }) => priority));
  // systemd-networkd deletes the rules and routes of other programs, except those of the kernel.
  for (const [index, rule] of ROUTING_RULES.entries()) {
    const priority = `${start - 1 - index}`;
    await ip(
      ['rule', 'add', 'priority', priority, 'fwmark', MARK_AND_MASK, ...rule, 'protocol', 'kernel'],
      signal,
    );
  }
  for (const { priority } of own)
    await ip(['rule', 'delete', 'priority', `${priority}`, 'fwmark', MARK_AND_MASK], signal);
}

/**
 * Delivers the replies for all of HAProxy's transparent connections to it. Only adds what is missing.
 * @throws CoveyError if the kernel has no policy routing or no socket match
 */
export async function routeTransparentReplies(signal: AbortSignal): Promise<void> {
  await ip(
    ['route', 'replace', 'local', 'default', 'dev', 'lo', 'table', ROUTING_TABLE, 'proto', 'kernel'],
    signal,
  );
  await placeRoutingRules(signal);
  if (!(await isChainAttached(CHAIN, signal))) await replaceChain(CHAIN, [MARK_REPLIES], signal);
}
