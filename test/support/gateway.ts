import { runCommand } from '../../src/lib/command.ts';

/**
 * Returns the address at which containers on Docker's default network reach this machine. The
 * address comes from Docker, because Node.js does not list the bridge interface while no container
 * is attached. An engine that is started for the first time reports only the subnet, and uses its
 * first address.
 */
export async function dockerGateway(): Promise<string> {
  const format = '{{with index .IPAM.Config 0}}{{.Subnet}} {{.Gateway}}{{end}}';
  const { stdout } = await runCommand('docker', ['network', 'inspect', '--format', format, 'bridge']);
  const [subnet = '', reported] = stdout.trim().split(' ');
  return reported || subnet.replace(/\.0\/\d+$/, '.1');
}
