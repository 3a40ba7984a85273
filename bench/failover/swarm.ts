import * as lab from '../../lab/lab.ts';
import { images } from '../../lab/settings.ts';
import { type BenchContext, NODES, waitForCommand } from '../cutover/app.ts';
import { execOn } from '../cutover/commands.ts';
import { type RunningService, waitUntilServed } from './client.ts';

const SERVICE = 'covey-bench-swarm';
const SITE = { scheme: 'http', host: 'swarm.lab', port: 8099, body: 'stateless' } as const;

/** Makes every lab node a manager of one swarm with the default settings. */
export async function createSwarm({ cleanup, signal }: BenchContext): Promise<void> {
  const [first, ...others] = NODES;
  const enter = async (node: string, args: string[]) => {
    await execOn(node, ['docker', 'swarm', ...args, '--advertise-addr', await lab.address(node)], signal);
    cleanup.add(() => execOn(node, ['docker', 'swarm', 'leave', '--force']));
  };
  await enter(first, ['init']);
  const token = (await execOn(first, ['docker', 'swarm', 'join-token', '--quiet', 'manager'], signal)).trim();
  for (const node of others) await enter(node, ['join', '--token', token, await lab.address(first)]);
}

/** Starts a service on the node. It uses the host's network, because the routing mesh needs IPVS. */
export async function startSwarmService(
  node: string,
  { cleanup, signal }: BenchContext,
): Promise<RunningService> {
  const docker = (...args: string[]) => execOn(node, ['docker', ...args], signal);
  const others = NODES.filter((each) => each !== node);
  const countReady = 'docker node ls | grep -cE "Ready +Active +(Leader|Reachable)"';
  await waitForCommand(node, ['sh', '-c', `[ "$(${countReady})" = ${NODES.length} ]`], signal);
  // A placement constraint would also prevent the failover.
  for (const other of others) await docker('node', 'update', '--availability', 'pause', other);
  await docker(
    ...['service', 'create', '--detach', '--name', SERVICE, '--network', 'host', '--no-resolve-image'],
    ...['--entrypoint', 'caddy', await imageIdOn(node), 'respond', '--listen', `:${SITE.port}`, SITE.body],
  );
  cleanup.add(() => execOn(others[0] ?? node, ['docker', 'service', 'rm', SERVICE]));
  await waitUntilServed(SITE, [await lab.address(node)], signal);
  for (const other of others) await docker('node', 'update', '--availability', 'active', other);
  const isLeader = await docker('node', 'inspect', 'self', '--format', '{{.ManagerStatus.Leader}}');
  return { site: SITE, isOnLeader: isLeader.trim() === 'true' };
}

/** Swarm tries to pull an image before each start, unless the image is specified by its ID. */
async function imageIdOn(node: string): Promise<string> {
  return (await execOn(node, ['docker', 'image', 'inspect', '--format', '{{.Id}}', images.caddy])).trim();
}
