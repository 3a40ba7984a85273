import { asCoveyError } from '../lib/errors.ts';
import { type Check, checks, error, type Finding, ok, together, warning } from './check.ts';

/** The other nodes, as this one sees them. */
export interface PeerSource {
  port: number;
  /** Names of those that Consul calls alive, without this one. */
  others(signal: AbortSignal): Promise<readonly string[]>;
  /** The clock of a node's peer, in milliseconds since 1970, by an RPC. */
  time(node: string, signal: AbortSignal): Promise<number>;
}

/** How far a node's clock is ahead of ours, and by how much that may be wrong, in milliseconds. */
export interface Drift {
  node: string;
  ahead: number;
  error: number;
}

/** Less than a check's deadline, in milliseconds: a silent node is named, others are heard. */
const ANSWER = 3_000;

const WARNING = 1_000;
/** A clock that is further from another one than this is wrong, or the other one is. */
export const CLOCK_ERROR = 30_000;

export function peerChecks(source: PeerSource): Check[] {
  const ask = async (signal: AbortSignal) => {
    const others = await source.others(signal);
    return Promise.all(others.map(async (node) => [node, await measure(source, node, signal)] as const));
  };
  return checks('Run `docker start covey-consul`. The peer gets the list of nodes from Consul.', {
    peers: async (signal) => judgePeers(source.port, await ask(signal)),
    clock: async (signal) => {
      const heard = await ask(signal);
      const drifts = heard.flatMap(([, answer]) => (typeof answer === 'string' ? [] : [answer]));
      return judgeClock(drifts, heard.length);
    },
  });
}

/** Why a node does not answer, or how its clock stands to ours, within half of the round trip. */
async function measure(source: PeerSource, node: string, signal: AbortSignal): Promise<Drift | string> {
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(ANSWER)]);
  try {
    // The first answer pays for the connection, so the second one tells the time.
    await source.time(node, bounded);
    const [asked, began] = [Date.now(), performance.now()];
    const theirs = await source.time(node, bounded);
    const half = (performance.now() - began) / 2;
    return { node, ahead: theirs - (asked + half), error: half };
  } catch (thrown) {
    return asCoveyError(thrown).message;
  }
}

export function judgePeers(port: number, heard: readonly (readonly [string, Drift | string])[]): Finding {
  if (heard.length === 0) return ok('there is no other live node');
  return together(
    heard.map(([node, answer]) =>
      typeof answer === 'string'
        ? error(
            `${node} is unreachable on port ${port}: ${answer}`,
            `On ${node}, run \`docker start covey-peer\`. If the peer does not start, ` +
              `run \`covey doctor\` there. Check that the firewalls allow port ${port}.`,
          )
        : ok(`${node} is reachable`),
    ),
  );
}

export function judgeClock(drifts: readonly Drift[], others: number): Finding {
  if (others === 0) return ok('there is no other live node to compare with');
  if (drifts.length === 0)
    return warning('cannot read the clock of any other node', 'See the check "peers".');
  return together(drifts.map(judgeDrift));
}

function judgeDrift(drift: Drift): Finding {
  const { node, ahead } = drift;
  const found = `${node} is ${seconds(Math.abs(ahead))} ${ahead < 0 ? 'behind' : 'ahead'} (± ${seconds(drift.error)})`;
  // What may be the round trip's fault is no difference.
  const certain = Math.abs(ahead) - drift.error;
  const hint =
    'Run `date` on both nodes, then `timedatectl set-ntp true` on the one that is wrong. ' +
    'Snapshot names and certificate validity depend on the clock.';
  if (certain > CLOCK_ERROR) return error(found, hint);
  return certain > WARNING ? warning(found, hint) : ok(found);
}

function seconds(milliseconds: number): string {
  return `${(milliseconds / 1000).toFixed(3)} s`;
}
