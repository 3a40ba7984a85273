import { readFile, statfs } from 'node:fs/promises';
import { cpus, freemem, loadavg, totalmem } from 'node:os';
import type { Fact } from '../../observed/facts.ts';

/** Virtual interfaces. Their traffic also crosses a physical one, or never leaves the machine. */
const VIRTUAL_INTERFACE = /^(lo|veth|br-|docker|virbr|vnet|tun|tap|wg|bond|team|cali|flannel)|[.@]/;

/** Returns the bytes sent and received since boot, given the content of `/proc/net/dev`. */
export function totalNetworkBytes(text: string): number {
  return text
    .split('\n')
    .slice(2)
    .map((line) => line.trim().split(/[:\s]+/))
    .filter(([name = '']) => name !== '' && !VIRTUAL_INTERFACE.test(name))
    .reduce((sum, fields) => sum + Number(fields[1]) + Number(fields[9]), 0);
}

/**
 * Returns a function that measures this machine's load. It throws file system errors of `store`.
 */
export function createLoadMeter(
  store: string,
  now: () => number = () => performance.now(),
): () => Promise<Fact<'load'>> {
  let last: { at: number; bytes: number } | undefined;
  return async () => {
    const { bsize, blocks, bavail } = await statfs(store);
    const next = { at: now(), bytes: totalNetworkBytes(await readFile('/proc/net/dev', 'utf8')) };
    const before = last ?? next;
    last = next;
    const seconds = (next.at - before.at) / 1_000;
    return {
      // `uptime` also shows only two decimals.
      load: Math.round((loadavg()[0] ?? 0) * 100) / 100,
      cpus: cpus().length,
      memoryBytes: totalmem(),
      memoryAvailableBytes: freemem(),
      storeBytes: bsize * blocks,
      storeFreeBytes: bsize * bavail,
      // The total decreases when an interface is removed.
      networkBytes: seconds > 0 ? Math.max(0, Math.round((next.bytes - before.bytes) / seconds)) : 0,
    };
  };
}
