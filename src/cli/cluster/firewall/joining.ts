// The firewall's part in `covey node add`.

import { asCoveyError } from '../../../lib/errors.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { SshMachine } from '../ssh.ts';
import { admitAddresses, applyFirewall, planFirewall, readInstalledFirewall } from './host.ts';

export interface ClusterFirewall {
  /** Lets a machine reach the nodes for one hour. Once it is a member, it stays admitted. */
  admit(address: string): Promise<void>;
  /**
   * Applies the firewall on a new, running node, with the exceptions that all nodes share. It only
   * reports a note if that would close the port of another program.
   */
  extendTo(machine: SshMachine): Promise<void>;
}

/**
 * Returns undefined if none of the nodes has covey's firewall. Changes nothing. A node that SSH does
 * not reach is reported to `note` and skipped, because adding a node does not otherwise need that.
 */
export async function findClusterFirewall(
  nodes: readonly SshMachine[],
  note: (message: string) => void,
  signal: AbortSignal,
): Promise<ClusterFirewall | undefined> {
  const inspect = async (node: SshMachine) => {
    try {
      const installed = await readInstalledFirewall(node, signal);
      return installed ? [{ node, ...installed }] : [];
    } catch (thrown) {
      signal.throwIfAborted();
      note(`Cannot check whether ${node.target} has a firewall: ${singleLine(asCoveyError(thrown).message)}`);
      return [];
    }
  };
  const found = (await Promise.all(nodes.map(inspect))).flat();
  const exceptions = found[0]?.exceptions.filter((entry) =>
    found.every((each) => each.exceptions.includes(entry)),
  );
  if (exceptions === undefined) return undefined;
  return {
    async admit(address) {
      await Promise.all(found.map(({ node }) => admitAddresses(node, [address], signal)));
    },
    async extendTo(machine) {
      if (await readInstalledFirewall(machine, signal)) return;
      const { problems, closes } = await planFirewall(machine, { exceptions }, signal);
      const reasons = [...problems, ...closes.map((port) => `The rules would close ${port}.`)];
      if (reasons.length === 0) return await applyFirewall(machine, exceptions, signal);
      note(
        `${machine.target} has no firewall yet. ${reasons.join(' ')} Run \`covey cluster firewall ${shellQuote(machine.target)}\` to review the rules.`,
      );
    },
  };
}
