// Every command loads this module, so it imports nothing.

/** The node's directory that `node/covey` has mounted into the CLI's container. */
export interface NodeMount {
  source: string;
  target: string;
  machineId: string;
}

/** Returns undefined unless `node/covey` has started this process in a container. */
export function loadNodeMount(env: Record<string, string | undefined> = process.env): NodeMount | undefined {
  const { NODE_MOUNT_SOURCE: source, NODE_MOUNT_TARGET: target, NODE_MACHINE_ID: machineId = '' } = env;
  return source && target ? { source, target, machineId } : undefined;
}
