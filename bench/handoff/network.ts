import { runCommand } from '../../src/lib/command.ts';
import type { Cleanup } from '../routes/cleanup.ts';

/** The network between the two sides of a transfer. */
export interface BenchNetwork {
  /** The receiver's address. */
  host: string;
  /** The command prefixes that run a program on each side. */
  sender: string[];
  receiver: string[];
}

export const LOOPBACK: BenchNetwork = { host: '127.0.0.1', sender: [], receiver: [] };

/** Connects two new network namespaces with a veth pair, limited to `gbit` Gbit/s in each direction. */
export async function createShapedLink(gbit: number, cleanup: Cleanup): Promise<BenchNetwork> {
  const ip = (...args: string[]) => runCommand('ip', args);
  const end = (number: number) => ({
    name: `covey-bench-${process.pid}-${gbit}-${number}`,
    address: `192.0.2.${number}`,
  });
  const [sender, receiver] = [end(1), end(2)];
  for (const { name } of [sender, receiver]) {
    await ip('netns', 'add', name);
    cleanup.add(() => ip('netns', 'delete', name));
  }
  await ip('-n', sender.name, 'link', 'add', 'eth0', 'type', 'veth', 'peer', 'eth0', 'netns', receiver.name);
  // The bucket covers 2 ms of late timers, and at least two packets before their segmentation.
  const burstBytes = Math.max(Math.round(gbit * 250_000), 140_000);
  const shaping = ['tbf', 'rate', `${gbit}gbit`, 'burst', `${burstBytes}`, 'latency', '20ms'];
  for (const { name, address } of [sender, receiver]) {
    await ip('-n', name, 'address', 'add', `${address}/30`, 'dev', 'eth0');
    await ip('-n', name, 'link', 'set', 'eth0', 'up');
    await runCommand('tc', ['-n', name, 'qdisc', 'add', 'dev', 'eth0', 'root', ...shaping]);
  }
  // `ip netns exec` would also create a mount namespace, which keeps the stores mounted.
  const enter = (name: string) => ['nsenter', `--net=/run/netns/${name}`];
  return { host: receiver.address, sender: enter(sender.name), receiver: enter(receiver.name) };
}
