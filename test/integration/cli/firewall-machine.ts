// One server with systemd and sshd. Its other nodes, clients and containers are network namespaces.
import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { execIn, mustExec, nestingOptions } from '../../../lab/containers.ts';
import { docker, inspect } from '../../../lab/docker.ts';
import { ensureDocker, hostMtu } from '../../../lab/host/engine.ts';
import { ensureImages } from '../../../lab/host/images.ts';
import { images, type ServerRelease, systemdImage } from '../../../lab/settings.ts';
import { createCleanup } from '../peer/support.ts';

const ENTER = ['sh', '/usr/local/lib/covey-lab/enter.sh', 'sh', '-ec'];
const CLI = join(import.meta.dirname, '../../../bin/covey');

export const ADDRESS = '192.0.2.1';
export const ADDRESS_V6 = '2001:db8::1';
export const PORTS = [80, 1080, 5432, 7700, 8300, 9100];

const NETWORK = `
bridge() { ip link add $1 up type bridge; ip address add $2/24 dev $1; }
attach() {
  ip netns add $1; ip link add $2 up master $3 type veth peer name eth0 netns $1
  ip -n $1 address add $4/24 dev eth0; ip -n $1 link set eth0 up; ip -n $1 route add default via \${4%.*}.1
}
bridge lan ${ADDRESS}; bridge br-0123456789ab 198.51.100.1; bridge cvt-01234567 198.18.46.1
attach node lan2 lan 192.0.2.2; attach joiner lan3 lan 192.0.2.3; attach client lan9 lan 192.0.2.9
attach container veth1 br-0123456789ab 198.51.100.2; attach tenant veth2 cvt-01234567 198.18.46.2
ip address add ${ADDRESS_V6}/64 dev lan nodad; ip -n client address add 2001:db8::9/64 dev eth0 nodad
for port in ${PORTS.join(' ')}; do systemd-run -q socat TCP6-LISTEN:$port,fork,reuseaddr PIPE; done
for port in 68 8301; do systemd-run -q socat UDP4-RECVFROM:$port,fork PIPE; done`;

export function useFirewallMachine(debian: ServerRelease) {
  const name = `covey-test-firewall-${randomBytes(3).toString('hex')}`;
  const cleanup = createCleanup();
  const sh = (script: string, ...args: string[]) => mustExec(name, [...ENTER, script, 'sh', ...args]);
  const bootId = () =>
    sh(
      'systemctl is-active -q multi-user.target; ip route | grep -q ^default; cat /proc/sys/kernel/random/boot_id',
    );
  const waitForBoot = (previous = '') =>
    vi.waitFor(async () => expect(await bootId()).not.toBe(previous), { timeout: 90_000, interval: 500 });
  /** Writes the file that the peer maintains on a node. */
  const setNeeds = (...lines: string[]) =>
    sh(
      'cd /var/lib/covey; echo "$1" > new; mv new firewall-needs',
      [`node ${ADDRESS}`, 'tcp 80', 'tcp 7700', ...lines].join('\n'),
    );

  beforeAll(async () => {
    const directory = await mkdtemp(join(tmpdir(), 'covey-firewall-'));
    cleanup.add(() => rm(directory, { recursive: true }));
    await ensureDocker(() => undefined);
    await ensureImages(() => undefined, undefined, systemdImage(debian));
    await docker(['network', 'create', name]);
    cleanup.add(() => docker(['network', 'rm', name]));
    await docker([
      ...['run', '--detach', '--name', name, '--hostname', 'server', '--network', name, ...nestingOptions()],
      ...['--cap-add', 'SYS_BOOT', '--cgroupns', 'private', '--env', `LAB_MTU=${await hostMtu()}`],
      systemdImage(debian),
    ]);
    cleanup.add(() => docker(['rm', '-f', '-v', name]));
    await waitForBoot();
    await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', `${directory}/key`]);
    await sh(
      'mkdir -p /root/.ssh /etc/covey /var/lib/covey; echo "$1" > /root/.ssh/authorized_keys',
      await readFile(`${directory}/key.pub`, 'utf8'),
    );
    await sh(
      'echo "$1" > /etc/resolv.conf',
      await docker(['run', '--rm', images.trixie, 'cat', '/etc/resolv.conf']),
    );
    await sh(
      'apt-get update -q; DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends ufw socat iputils-ping',
    );
    await sh(NETWORK);
    const address = await inspect(
      'container',
      name,
      '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}',
    );
    const options = [
      `HostName=${address}`,
      'StrictHostKeyChecking=no',
      'UserKnownHostsFile=/dev/null',
      'LogLevel=ERROR',
      'ConnectTimeout=5',
    ];
    const wrapper = `#!/bin/sh\nexec /usr/bin/ssh -F none -i ${directory}/key -o ${options.join(' -o ')} "$@"\n`;
    await writeFile(join(directory, 'ssh'), wrapper, { mode: 0o755 });
    vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
    cleanup.add(vi.unstubAllEnvs);
  });
  afterAll(() => cleanup.run());

  return {
    sh,
    setNeeds,
    succeeds: async (script: string) => (await execIn(name, [...ENTER, script])).exitCode === 0,
    firewall: (args: string[], target = 'root@server') =>
      execa(process.execPath, [CLI, 'cluster', 'firewall', target, ...args], {
        reject: false,
        stdin: 'ignore',
      }),
    /** Returns the TCP ports to which a namespace can open a new connection. */
    async openFor(namespace: string, ports = PORTS, host = ADDRESS): Promise<number[]> {
      const probe = `ip netns exec ${namespace} timeout 1.5 bash -c ": < /dev/tcp/${host}/$port" && echo $port`;
      const open = (await sh(`for port in ${ports.join(' ')}; do ${probe} & done; wait`)).split('\n');
      return ports.filter((port) => open.includes(`${port}`));
    },
    async reboot(): Promise<void> {
      const previous = await bootId();
      await sh('systemctl --no-block reboot');
      await waitForBoot(previous);
      await sh(NETWORK);
    },
  };
}
