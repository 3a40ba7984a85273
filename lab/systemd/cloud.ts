// The parts of the systemd lab that resemble a cloud: public and private addresses, a firewall in
// front of each server, and Docker Hub.
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { initCa, issueCertificate } from '../../src/rpc/ca.ts';
import { copyInto, mustExec } from '../containers.ts';
import { docker } from '../docker.ts';
import { images } from '../settings.ts';

/** A range for documentation (RFC 5737), which covey treats as public. */
const PUBLIC_PREFIX = '198.51.100';
const PRIVATE_PREFIX = '10.88';
const DEFAULT_PULL_LIMIT = 100;

export const CLOUD_NETWORK = {
  publicRange: `${PUBLIC_PREFIX}.0/24`,
  privateRange: `${PRIVATE_PREFIX}.0.0/16`,
  /** The host's address. The servers' resolvers expect the zone `covey.test` on its port 53. */
  nameServer: `${PUBLIC_PREFIX}.1`,
  dockerHub: `${PUBLIC_PREFIX}.200`,
  /** A free address for an ACME server. */
  acmeCa: `${PUBLIC_PREFIX}.201`,
} as const;

/** The `docker create` options with which a machine runs `cloud.sh`. */
export const CLOUD_MACHINE_OPTIONS = Object.entries({
  LAB_PRIVATE_PREFIX: PRIVATE_PREFIX,
  LAB_NAME_SERVER: CLOUD_NETWORK.nameServer,
  LAB_DOCKER_HUB: CLOUD_NETWORK.dockerHub,
}).flatMap(([name, value]) => ['--env', `${name}=${value}`]);

/** A rule of the provider's firewall, which drops all other connections except SSH. */
export interface FirewallRule {
  protocol: 'tcp' | 'udp';
  port: number;
  from: 'anywhere' | 'servers';
}

/** Replaces the rules in front of one server. They survive a power cut. */
export async function setFirewallRules(container: string, rules: readonly FirewallRule[]): Promise<void> {
  const commands = rules.map(({ protocol, port, from }) => {
    const source = from === 'servers' ? `ct original ip daddr ${CLOUD_NETWORK.privateRange}` : '';
    return `add rule ip cloud firewall ${source} ${protocol} dport ${port} accept`;
  });
  const input = ['flush chain ip cloud firewall', ...commands, ''].join('\n');
  await mustExec(container, ['sh', '-ec', 'cat > /firewall.nft; nft -f /firewall.nft'], { input });
}

export interface DockerHub {
  /** The root of its TLS certificate, in PEM. */
  root: string;
  /** Sets the total number of pulls that each address may make. */
  setPullLimit(limit: number): Promise<void>;
  /** Returns a line with the client's address and the path for each counted pull. */
  pulls(): Promise<string[]>;
}

/**
 * Starts `docker-hub.ts` in front of a registry.
 * @param options the `docker create` options that name the container and connect it to the network
 */
export async function startDockerHub(
  directory: string,
  registry: string,
  options: readonly string[],
): Promise<DockerHub> {
  const [caDir, hubDir] = [join(directory, 'ca'), join(directory, 'files/hub')];
  await mkdir(hubDir, { recursive: true });
  const { cert } = await initCa({ dir: caDir });
  const san = ['auth.docker.io'];
  await issueCertificate({ name: 'registry-1.docker.io', role: 'peer', dir: caDir, out: hubDir, san });
  await copyFile(new URL('docker-hub.ts', import.meta.url), join(hubDir, 'main.mts'));
  await writeFile(join(hubDir, 'limit'), `${DEFAULT_PULL_LIMIT}`);
  const command = [images.node, 'node', '/hub/main.mts', registry];
  const container = await docker(['create', ...options, '--ip', CLOUD_NETWORK.dockerHub, ...command]);
  await copyInto(container, join(directory, 'files'));
  await docker(['start', container]);
  return {
    root: await readFile(cert, 'utf8'),
    async setPullLimit(limit) {
      await mustExec(container, ['tee', '/hub/limit'], { input: `${limit}` });
    },
    pulls: async () => (await docker(['logs', container])).split('\n').filter(Boolean),
  };
}

/** Returns the files of a server that trusts the lab's Docker Hub and gets the containerd image store. */
export const cloudServerFiles = (hub: DockerHub, mtu: number): Record<string, string> => ({
  'usr/local/share/ca-certificates/docker-hub.crt': hub.root,
  'etc/docker/daemon.json': JSON.stringify({ mtu, features: { 'containerd-snapshotter': true } }),
});
