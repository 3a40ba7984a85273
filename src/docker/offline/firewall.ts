import { runCommand } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { OFFLINE_BRIDGE_PREFIX } from './model.ts';

/** The interface through which relays reach their hosts. The firewall rules for tenants match it too. */
export const RELAY_BRIDGE = 'cvt-relay';

/** The node must still reach the containers, and a relay may need a DNS server on the node. */
const SELECTORS = [
  ['-i', `${OFFLINE_BRIDGE_PREFIX}+`],
  ['-i', RELAY_BRIDGE, '-p', 'tcp'],
];

/** In the table `mangle`, no rule of the operator or of Docker can accept the packets first. */
async function insertRules(program: string, signal: AbortSignal | undefined): Promise<void> {
  for (const selector of SELECTORS) {
    const rule = ['INPUT', ...selector, '-m', 'conntrack', '--ctdir', 'ORIGINAL', '-j', 'DROP'];
    const run = (command: string, accept: number[]) =>
      runCommand(program, ['--wait', '--table', 'mangle', command, ...rule], { signal, accept });
    if ((await run('--check', [0, 1])).exitCode === 1) await run('--insert', [0]);
  }
}

/**
 * Drops the connections from offline networks and relays to this node. Docker lets an internal network
 * reach the node's address on it, where HAProxy and published ports lead to live apps.
 * Errors: `refused`.
 */
export async function blockConnectionsToNode(signal: AbortSignal | undefined): Promise<void> {
  try {
    // The kernel applies the rules of both backends, but may support only one.
    await insertRules('iptables-nft', signal).catch(() => insertRules('iptables-legacy', signal));
  } catch (cause) {
    signal?.throwIfAborted();
    throw new CoveyError(
      'refused',
      `Cannot add the firewall rule that isolates a copy or a preview from the node: ${asCoveyError(cause).message}`,
      { cause, hint: 'Check that `iptables --table mangle --list` works on the node.' },
    );
  }
}
