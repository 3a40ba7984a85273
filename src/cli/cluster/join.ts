import type { Finding__Output as Finding } from '../../generated/covey/v1/Finding.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import { sleep } from '../../lib/sleep.ts';
import { answers } from '../../rpc/answers.ts';
import { connect } from '../../rpc/connection.ts';
import { defaultPort, parseTarget } from '../../rpc/dial.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { TlsMaterial } from '../../rpc/tls.ts';

const PAUSE = 2_000;
/** A VPN may have to be dialled first, in milliseconds. */
const PATIENCE = 5_000;

/** A node, or what becomes one. */
export interface Member {
  name: string;
  address: string;
}

/**
 * The nodes that have not left, by the first that answers.
 * @throws CoveyError `unavailable` where none does
 */
export async function membersOf(
  peers: readonly string[],
  tls: TlsMaterial,
  signal: AbortSignal,
): Promise<(Member & { isAlive: boolean })[]> {
  const failures: string[] = [];
  for (const peer of peers) {
    const connection = connect(parseTarget(peer), { tls });
    try {
      const { nodes } = await connection.call(clusterMethods.Nodes, {}, { signal });
      return nodes
        .filter(({ state }) => state !== 'left')
        .map(({ name, address, state }) => ({ name, address, isAlive: state === 'alive' }));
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
 * The first of a machine's addresses by which the command here can ask it once it is a node.
 * Undefined: by none. Whether its peer runs already makes no difference.
 */
export async function reachedBy(
  addresses: readonly string[],
  { port = defaultPort, patience = PATIENCE } = {},
): Promise<string | undefined> {
  for (const address of addresses) if (await answers(address, port, patience)) return address;
  return undefined;
}

/**
 * Waits until each check of a node's doctor has passed, which mostly takes some seconds. One that
 * has passed counts, since on a machine that is busy starting there is always one that is late.
 * @throws CoveyError `timeout` with what it found last, or why it does not answer
 */
export async function untilWell(
  node: Member,
  tls: TlsMaterial,
  signal: AbortSignal,
  { port = defaultPort, patience = 180_000 } = {},
): Promise<void> {
  const end = performance.now() + patience;
  const passed = new Set<string>();
  const connection = connect({ host: node.address, port }, { tls });
  try {
    for (;;) {
      const found = await examine();
      if (typeof found !== 'string' && found.length === 0) return;
      if (performance.now() > end) throw notWell(node, port, found);
      // It is asked again: nothing tells when a node has all it needs.
      await sleep(PAUSE);
      signal.throwIfAborted();
    }
  } finally {
    connection.close();
  }

  async function examine(): Promise<Finding[] | string> {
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

function notWell({ name, address }: Member, port: number, found: readonly Finding[] | string): CoveyError {
  if (typeof found === 'string') {
    return new CoveyError('timeout', `Cannot reach ${name} at ${address}:${port}: ${found}`, {
      hint: `Check that the firewall lets this machine reach that port. If it does, run \`covey doctor\` and \`docker logs covey-peer\` on ${name}.`,
    });
  }
  const errors = found.map(
    (each) => `${each.check}: ${joinSentences([singleLine(each.found)])} Fix: ${each.hint}`,
  );
  return new CoveyError('timeout', `${name} is running but unhealthy:\n  ${errors.join('\n  ')}`, {
    hint: `Run \`covey doctor\` on ${name} to see its current state.`,
  });
}
