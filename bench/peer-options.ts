import { aptInstall } from '../lab/host/apt.ts';

/** The Node.js options of the Dockerfile. */
export const PEER_NODE_OPTIONS = [
  '--max-semi-space-size=1',
  '--heap-growing-percent=100',
  '--no-sparkplug',
  '--expose-gc',
];

/** The variables with which the Dockerfile selects the memory allocator. They need `installAllocator`. */
export const ALLOCATOR_ENV = {
  LD_PRELOAD: 'libjemalloc.so.2',
  MALLOC_CONF: 'narenas:1,tcache:false,background_thread:true,thp:never,lg_extent_max_active_fit:20',
};

export async function installAllocator(): Promise<void> {
  await aptInstall(['libjemalloc2']);
}
