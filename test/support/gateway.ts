import { run } from '../../src/lib/command.ts';

/**
 * Where containers of Docker's default network see this machine. Its interface has no address that
 * Node tells of while no container is there, and of an engine that has never been started before
 * Docker tells the network alone, of which it takes the first address.
 */
export async function gateway(): Promise<string> {
  const format = '{{with index .IPAM.Config 0}}{{.Subnet}} {{.Gateway}}{{end}}';
  const { stdout } = await run('docker', ['network', 'inspect', '--format', format, 'bridge']);
  const [subnet = '', told] = stdout.trim().split(' ');
  return told || subnet.replace(/\.0\/\d+$/, '.1');
}
