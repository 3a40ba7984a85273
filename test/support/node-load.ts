import { GIB } from '../../src/lib/bytes.ts';

/** Returns the load of a node with this much free memory and disk space, in GiB. */
export const nodeLoad = (memory = 8, disk = 100) => ({
  load: 0,
  cpus: 2,
  memoryBytes: 64 * GIB,
  memoryAvailableBytes: memory * GIB,
  storeBytes: 1_000 * GIB,
  storeFreeBytes: disk * GIB,
  networkBytes: 0,
});
