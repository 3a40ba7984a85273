/**
 * Returns true if the node's docker-compose.yml has started this peer. Any other peer may share
 * Docker and the disks with tests or with a developer, and must not clean them up.
 */
export function isDedicatedNode(env: Record<string, string | undefined> = process.env): boolean {
  return env.ON_COVEY_NODE === '1';
}
