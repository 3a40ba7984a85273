// Three servers with real sshd behind a 1:1 NAT, a laptop, and a stand-in for Docker Hub. The machines
// are network namespaces without an uplink. They share this machine's files, so commands must only inspect.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, beforeEach, expect, vi } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { createCleanup } from '../peer/support.ts';

export const SERVERS = ['node1', 'node2', 'node3'];
const PACKAGE_FILES = 'Dockerfile LICENSE bin docker-compose.yml node package.json proto schema src'.split(
  ' ',
);

const NETWORK = `
attach() {
  ip netns add $0-$1; ip -n $0-$1 link set lo up
  ip -n $0-router link add $1 up type veth peer name eth0 netns $0-$1
  ip -n $0-router address add $2.1/24 dev $1; ip -n $0-$1 address add $2.2/24 dev eth0
  ip -n $0-$1 link set eth0 up; ip -n $0-$1 route add default via $2.1
}
ip netns add $0-router; ip netns exec $0-router sh -c 'echo 1 > /proc/sys/net/ipv4/ip_forward'
attach laptop 192.0.2
ip -n $0-laptop route add unreachable 10.88.0.0/16
for n in 1 2 3; do
  attach node$n 10.88.$n
  ip netns exec $0-router iptables -t nat -A PREROUTING -d 203.0.113.$n -j DNAT --to 10.88.$n.2
done`;

const SSHD = `
hostname $0; mkdir -p /run/sshd /etc/docker; mount --bind $1/$0 /etc/docker
for each in /etc/covey /opt/covey /var/lib/covey; do [ ! -d $each ] || mount -t tmpfs none $each; done
exec /usr/sbin/sshd -D -f /dev/null -E $1/$0.log -o HostKey=$1/key -o AuthorizedKeysFile=$1/key.pub -o StrictModes=no \\
  -o PidFile=none -o "ForceCommand=PATH=$1/server-bin:/usr/sbin:/usr/bin:/bin DOCKER_CONFIG=$1/$0 sh -c \\"\\$SSH_ORIGINAL_COMMAND\\""`;

export function usePreflightServers() {
  const prefix = `covey-${randomBytes(3).toString('hex')}`;
  const cleanup = createCleanup();
  const hub = { remaining: 100 as number | undefined, source: '', requests: [] as string[] };
  let dir: string;
  const path = (...parts: string[]) => join(dir, ...parts);
  const inNamespace = (name: string) => ['netns', 'exec', `${prefix}-${name}`];
  const sh = (name: string, script: string) => execa('ip', [...inNamespace(name), 'sh', '-ec', script]);
  const writeProgram = (file: string, text: string) =>
    writeFile(path(file), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const node = (args: string[], env: Record<string, string> = {}) =>
    execa('ip', [...inNamespace('laptop'), process.execPath, ...args], {
      env: { PATH: `${path('laptop-bin')}:/usr/sbin:/usr/bin:/bin`, HOME: path('home'), ...env },
      extendEnv: false,
      cwd: dir,
      reject: false,
      stdin: 'ignore',
      all: true,
    });

  async function startHub(): Promise<void> {
    const names = 'subjectAltName=DNS:auth.docker.io,DNS:registry-1.docker.io';
    const request = 'req -x509 -newkey ed25519 -nodes -keyout hub.key -out hub.pem -subj /CN=hub -addext';
    await execa('openssl', [...request.split(' '), names], { cwd: dir });
    const tls = { key: await readFile(path('hub.key')), cert: await readFile(path('hub.pem')) };
    const server = createServer(tls, ({ method, headers }, response) => {
      hub.requests.push(`${headers.from} ${method} ${headers.host}`);
      if (headers.host === 'auth.docker.io') return void response.end('{"token":"abc","access_token":"abc"}');
      if (headers.authorization !== 'Bearer abc') return void response.writeHead(401).end();
      if (hub.remaining === undefined) return void response.writeHead(503).end();
      response.setHeader('ratelimit-remaining', `${hub.remaining};w=21600`);
      response.setHeader('docker-ratelimit-source', hub.source || `${headers.from}`);
      response.writeHead(hub.remaining === 0 ? 429 : 200).end();
    });
    await once(server.listen(path('hub.socket')), 'listening');
    cleanup.add(() => once(server.close(), 'close'));
    const options = `--unix-socket ${path('hub.socket')} --cacert ${path('hub.pem')} -H "From: $(hostname)"`;
    await writeProgram('server-bin/curl', `exec /usr/bin/curl "$@" ${options}`);
  }

  beforeAll(async () => {
    await aptInstall(['openssh-server', 'iproute2', 'iptables', 'curl']);
    dir = await mkdtemp(join(tmpdir(), 'covey-preflight-'));
    cleanup.add(() => rm(dir, { recursive: true }));
    for (const each of [...SERVERS, 'laptop-bin', 'server-bin', 'home', 'dist']) await mkdir(path(each));
    for (const each of PACKAGE_FILES) await cp(each, path(each), { recursive: true });
    await symlink(join(process.cwd(), 'node_modules'), path('node_modules'));
    await writeFile(path('dist/peer.js'), '');
    await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path('key')]);
    const ssh = [
      'StrictHostKeyChecking no',
      'UserKnownHostsFile /dev/null',
      'LogLevel ERROR',
      'IdentityFile none',
    ];
    const hosts = SERVERS.map((name, index) => `Host ${name}\nHostName 203.0.113.${index + 1}`);
    await writeFile(path('ssh-config'), [...ssh, ...hosts].join('\n'));
    await writeProgram('laptop-bin/ssh', `exec /usr/bin/ssh -F ${path('ssh-config')} "$@"`);
    // This Docker has only the images that are listed in a file.
    await writeProgram(
      'server-bin/docker',
      '[ "$1 $2" = "image inspect" ] && grep -qsxF -- "$3" /etc/docker/images',
    );
    await startHub();
    const namespaces = [...SERVERS, 'laptop', 'router'].map((name) => `${prefix}-${name}`);
    // Shared SSH connections outlive the CLI, and sshd has a process for each.
    const remove = 'for name; do ip netns pids $name | xargs -r kill; ip netns delete $name; done';
    cleanup.add(() => execa('sh', ['-c', remove, 'sh', ...namespaces]));
    await execa('sh', ['-ec', NETWORK, prefix]);
    for (const name of SERVERS) {
      void execa('ip', [...inNamespace(name), 'unshare', '--uts', 'sh', '-ec', SSHD, name, dir], {
        reject: false,
      });
      const log = () => readFile(path(`${name}.log`), 'utf8');
      await vi.waitFor(async () => expect(await log()).toContain('listening'), { timeout: 20_000 });
    }
  });
  afterAll(() => cleanup.run());
  beforeEach(async () => {
    Object.assign(hub, { remaining: 100, source: '', requests: [] });
    for (const name of [...SERVERS, 'router']) await sh(name, 'iptables -F');
    for (const name of SERVERS)
      for (const file of ['daemon.json', 'config.json', 'images'])
        await rm(path(name, file), { force: true });
  });

  return { hub, path, sh, node, covey: (args: string[], env = {}) => node(['bin/covey', ...args], env) };
}
