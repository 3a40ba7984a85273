import {
  type Check,
  combineFindings,
  defineChecks,
  errorFinding,
  type Finding,
  okFinding,
  warningFinding,
} from '../../../lib/check.ts';
import { asCoveyError } from '../../../lib/errors.ts';

/** Queries the other nodes. */
export interface PeerSource {
  port: number;
  /** Returns the names of the other nodes that Consul reports as alive. */
  others(signal: AbortSignal): Promise<readonly string[]>;
  /** Returns the time of a node's peer through an RPC, in Unix milliseconds. */
  time(node: string, signal: AbortSignal): Promise<number>;
}

/** How far a node's clock is ahead of this node's, and the measurement error, in milliseconds. */
export interface ClockDrift {
  node: string;
  ahead: number;
  error: number;
}

/**
 * Shorter than the timeout of a check, so that the check can name an unreachable node and still
 * report the others.
 */
const RESPONSE_TIMEOUT_MS = 3_000;

const CLOCK_WARNING_MS = 1_000;
/** If two clocks differ by more than this, one of them is wrong. */
export const CLOCK_ERROR_MS = 30_000;

export function peerChecks(source: PeerSource): Check[] {
  const measureAll = async (signal: AbortSignal) => {
    const others = await source.others(signal);
    return Promise.all(others.map(async (node) => [node, await measure(source, node, signal)] as const));
  };
  return defineChecks('Run `docker start covey-consul`. The peer gets the list of nodes from Consul.', {
    peers: async (signal) => checkPeersReachable(source.port, await measureAll(signal)),
    clock: async (signal) => {
      const results = await measureAll(signal);
      const drifts = results.flatMap(([, result]) => (typeof result === 'string' ? [] : [result]));
      return checkClockDrifts(drifts, results.length);
    },
  });
}

/**
 * Measures a node's clock drift, accurate to half the round trip. Returns the error message if the
 * node does not respond.
 */
async function measure(source: PeerSource, node: string, signal: AbortSignal): Promise<ClockDrift | string> {
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(RESPONSE_TIMEOUT_MS)]);
  try {
    // The first call includes the connection setup, so measure the second one.
    await source.time(node, deadline);
    const [sentAt, startedAt] = [Date.now(), performance.now()];
    const theirs = await source.time(node, deadline);
    const half = (performance.now() - startedAt) / 2;
    return { node, ahead: theirs - (sentAt + half), error: half };
  } catch (thrown) {
    return asCoveyError(thrown).message;
  }
}

export function checkPeersReachable(
  port: number,
  results: readonly (readonly [string, ClockDrift | string])[],
): Finding {
  if (results.length === 0) return okFinding('there is no other live node');
  return combineFindings(
    results.map(([node, result]) =>
      typeof result === 'string'
        ? errorFinding(
            `${node} is unreachable on port ${port}: ${result}`,
            `On ${node}, run \`docker start covey-peer\`. If the peer does not start, ` +
              `run \`covey node doctor\` there. Check that the firewalls allow port ${port}.`,
          )
        : okFinding(`${node} is reachable`),
    ),
  );
}

export function checkClockDrifts(drifts: readonly ClockDrift[], others: number): Finding {
  if (others === 0) return okFinding('there is no other live node to compare with');
  if (drifts.length === 0)
    return warningFinding('cannot read the clock of any other node', 'See the check "peers".');
  return combineFindings(drifts.map(checkDrift));
}

function checkDrift(drift: ClockDrift): Finding {
  const { node, ahead } = drift;
  const found = `${node} is ${seconds(Math.abs(ahead))} ${ahead < 0 ? 'behind' : 'ahead'} (± ${seconds(drift.error)})`;
  // Ignore the part of the difference that the round trip could explain.
  const certain = Math.abs(ahead) - drift.error;
  const hint =
    'Run `date` on both nodes, then `timedatectl set-ntp true` on the one that is wrong. ' +
    'Snapshot names and certificate validity depend on the clock.';
  if (certain > CLOCK_ERROR_MS) return errorFinding(found, hint);
  return certain > CLOCK_WARNING_MS ? warningFinding(found, hint) : okFinding(found);
}

function seconds(milliseconds: number): string {
  return `${(milliseconds / 1000).toFixed(3)} s`;
}
