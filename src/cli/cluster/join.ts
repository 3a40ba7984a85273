import type { Finding__Output as Finding } from '../../generated/covey/v1/Finding.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import { retry } from '../../lib/retry.ts';
import { connectToPeer } from '../../rpc/connection.ts';
import { DEFAULT_PEER_PORT, parsePeerTarget } from '../../rpc/dial.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { TlsMaterial } from '../../rpc/tls.ts';

const POLL_INTERVAL_MS = 2_000;

/** A node, or a machine that is becoming one. */
export interface NamedNodeAddress {
  name: string;
  address: string;
}

export interface ClusterNode extends NamedNodeAddress {
  /** Empty if the node has not reported it. */
  version: string;
  isAlive: boolean;
  isVoter: boolean;
  isWitness: boolean;
}

/**
 * Returns the nodes that have not left the cluster, according to the first peer that responds.
 * @throws CoveyError `unavailable` if none responds
 */
export async function fetchClusterNodes(
  peers: readonly string[],
  tls: TlsMaterial,
  signal: AbortSignal,
): Promise<ClusterNode[]> {
  const failures: string[] = [];
  for (const peer of peers) {
    const connection = connectToPeer(parsePeerTarget(peer), { tls });
    try {
      const { nodes } = await connection.call(clusterMethods.Nodes, {}, { signal });
      return nodes
        .filter(({ state }) => state !== 'left')
        .map(({ name, address, state, voter, witness, version }) => ({
          name,
          address,
          version,
          isAlive: state === 'alive',
          isVoter: voter,
          isWitness: witness,
        }));
    } catch (thrown) {
      signal.throwIfAborted();
      failures.push(asCoveyError(thrown).message);
    } finally {
      connection.close();
    }
  }
  throw new CoveyError('unavailable', `Cannot reach any node of the cluster:\n  ${failures.join('\n  ')}`, {
    hint: 'Check that an existing node is running and that this machine can reach its port 7700. A new node needs it to join.',
  });
}

/**
 * Waits until each check of `covey node doctor` has passed on a node, which usually takes a few seconds.
 * A check only has to pass once, because on a machine that is busy starting, some check is always
 * late.
 * @throws CoveyError `timeout` with the last findings, or with the reason why the node is
 * unreachable
 */
export async function waitUntilNodeHealthy(
  node: NamedNodeAddress,
  tls: TlsMaterial,
  signal: AbortSignal,
  { port = DEFAULT_PEER_PORT, timeoutMs = 180_000 }: { port?: number; timeoutMs?: number } = {},
): Promise<void> {
  const passed = new Set<string>();
  const connection = connectToPeer({ host: node.address, port }, { tls });
  try {
    // Poll, because no event signals that a node is ready.
    await retry(assertHealthy, { intervalMs: POLL_INTERVAL_MS, timeoutMs }, signal);
  } finally {
    connection.close();
  }

  async function assertHealthy(): Promise<void> {
    const result = await pendingFindings();
    if (typeof result === 'string' || result.length > 0) throw unhealthyError(node, port, result);
  }

  async function pendingFindings(): Promise<Finding[] | string> {
    try {
      const { findings } = await connection.call(
        clusterMethods.Doctor,
        { node: '', all: false },
        { signal, deadline: 20_000 },
      );
      for (const { check, state } of findings) if (state !== 'error') passed.add(check);
      return findings.filter(({ check }) => !passed.has(check));
    } catch (thrown) {
      signal.throwIfAborted();
      return asCoveyError(thrown).message;
    }
  }
}

function unhealthyError(
  { name, address }: NamedNodeAddress,
  port: number,
  result: readonly Finding[] | string,
): CoveyError {
  if (typeof result === 'string') {
    return new CoveyError('timeout', `Cannot reach ${name} at ${address}:${port}: ${result}`, {
      hint: `Check that the firewall lets this machine reach that port. If it does, run \`covey node doctor\` and \`docker logs covey-peer\` on ${name}.`,
    });
  }
  const errors = result.map(
    (each) => `${each.check}: ${joinSentences([singleLine(each.found)])} Fix: ${each.hint}`,
  );
  return new CoveyError('timeout', `${name} is running but unhealthy:\n  ${errors.join('\n  ')}`, {
    hint: `Run \`covey node doctor\` on ${name} to see its current state.`,
  });
}
