import { version } from './version.ts';

/**
 * The previous release. Peers, and the commands that set up or maintain nodes, work with no older peer.
 * `node/install.sh` has the same value.
 */
export const OLDEST_PEER_VERSION = '0.5.0';

/** The fix for nodes that are older than `OLDEST_PEER_VERSION`. */
export const UPGRADE_PATH_HINT = `Upgrade to ${OLDEST_PEER_VERSION} first, one release at a time: install the CLI of the next release, and run \`covey cluster upgrade\` with it. If some nodes are newer than that CLI, run \`covey cluster upgrade root@NODE\` for each old node.`;

/** Returns false for an empty `one`, which is the version of a node that has not reported yet. */
export const isOlderVersion = (one: string, other: string): boolean =>
  one !== '' && one.localeCompare(other, 'en', { numeric: true }) < 0;

export const isUnsupportedVersion = (peerVersion: string): boolean =>
  isOlderVersion(peerVersion, OLDEST_PEER_VERSION);

export interface NodeVersion {
  name: string;
  /** Empty if it is unknown. */
  version: string;
}

/** Returns a sentence that names the nodes that are too old for this version, or undefined if none is. */
export function describeUnsupportedNodes(nodes: readonly NodeVersion[]): string | undefined {
  const unsupported = nodes.filter((node) => isUnsupportedVersion(node.version));
  if (unsupported.length === 0) return undefined;
  const list = unsupported.map((node) => `${node.name} runs ${node.version}`).join(', ');
  return `covey ${version} works only with nodes of ${OLDEST_PEER_VERSION} or later, but ${list}.`;
}

/** Like `describeUnsupportedNodes`, with the fix. It is for a list of problems, which has no hints. */
export function unsupportedNodeProblems(nodes: readonly NodeVersion[]): string[] {
  const message = describeUnsupportedNodes(nodes);
  return message === undefined ? [] : [`${message} ${UPGRADE_PATH_HINT}`];
}
