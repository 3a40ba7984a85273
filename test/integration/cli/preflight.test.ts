import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { describe, expect, it, vi } from 'vitest';
import { saveIdentity } from '../../../src/cli/cluster/identities.ts';
import { SERVERS, usePreflightServers } from './preflight-servers.ts';

const { hub, path, sh, node, covey } = usePreflightServers();
const TARGETS = SERVERS.map((name) => `root@${name}`);
const ALL_PORTS = '1080/tcp, 1443/tcp, 7700/tcp, 8300/tcp, 8301/tcp, 8301/udp';

/** Returns the output of a dry run, and its findings about the network. Others depend on this machine. */
async function dryRun(targets = TARGETS) {
  const { all } = await covey(['cluster', 'init', ...targets, '--identity', 'key', '--plan']);
  expect(all).toContain('node: would');
  return { all, findings: all.match(/(problem|warning): .*(reach|pull limit|test all).*/g) ?? [] };
}
const countLogins = async () =>
  (await readFile(path('node1.log'), 'utf8')).split('Accepted publickey').length - 1;

describe('the ports', () => {
  it('pass behind a NAT without `--address`, over one SSH connection, and are released', async () => {
    const logins = await countLogins();
    const { all, findings } = await dryRun();
    expect(findings).toEqual([]);
    expect(all).toMatch(/node2 \(10\.88\.2\.2\): .*\n {2}public address: 203\.0\.113\.2\n/);
    expect(await countLogins()).toBe(logins + 1);
    expect((await sh('node1', 'ss -Hlntu')).stdout).not.toMatch(/:(80|7700|8301) /);
  });

  it('are all listed at once if a security group allows only SSH', async () => {
    await sh(
      'router',
      'iptables -A FORWARD -m conntrack --ctstate ESTABLISHED -j ACCEPT; iptables -A FORWARD -p tcp --dport 22 -j ACCEPT; iptables -A FORWARD -j DROP',
    );
    const { findings } = await dryRun();
    expect(findings).toHaveLength(9);
    expect(findings.slice(0, 3)).toEqual([
      expect.stringContaining('warning: The CLI cannot reach 203.0.113.1 on 80/tcp, 443/tcp.'),
      expect.stringContaining('problem: The CLI cannot reach the API port 7700 at 203.0.113.1 or 10.88.1.2.'),
      expect.stringContaining(`node2 (10.88.2.2), node3 (10.88.3.2) cannot reach 10.88.1.2 on ${ALL_PORTS}.`),
    ]);
  });

  it('count as closed if a firewall rejects them, also for UDP or for one source', async () => {
    await sh('node2', 'iptables -A INPUT -s 10.88.1.2 -p tcp --dport 8300 -j REJECT --reject-with tcp-reset');
    await sh('node3', 'iptables -A INPUT -p udp --dport 8301 -j REJECT');
    expect((await dryRun()).findings).toEqual([
      expect.stringContaining('problem: node1 (10.88.1.2) cannot reach 10.88.2.2 on 8300/tcp.'),
      expect.stringContaining('node1 (10.88.1.2), node2 (10.88.2.2) cannot reach 10.88.3.2 on 8301/udp.'),
    ]);
  });

  it("are not tested against a device in the laptop's network that has the node's private address", async () => {
    await sh('laptop', 'ip address add 10.88.1.2/32 dev lo');
    await sh('node1', 'iptables -A INPUT -p tcp --dport 7700 -j REJECT');
    const { findings } = await dryRun(['root@node1']);
    await sh('laptop', 'ip address delete 10.88.1.2/32 dev lo');
    expect(findings).toEqual([expect.stringContaining('cannot reach the API port 7700')]);
  });

  it('are tested in both directions between a new machine and a node, unless its firewall has to admit the machine', async () => {
    await sh('node2', 'iptables -A INPUT -p tcp --dport 1443 -j REJECT');
    const script = `
      const load = (name) => import('./src/cli/cluster/' + name + '.ts');
      const { createSshMachine } = await load('ssh');
      const { signal } = new AbortController();
      (await load('ssh-session')).startSshSession([process.cwd() + '/key']);
      const candidate = await (await load('candidates')).inspectCandidate(createSshMachine('root@node2'), { nodes: [] }, signal);
      const member = { name: 'node1', address: '10.88.1.2', isVoter: false, machine: createSshMachine('root@node1') };
      for (const skipsNodePorts of [false, true]) {
        const options = { members: [member], skipsNodePorts, savedAddresses: [] };
        const [tested] = await (await load('connectivity')).testConnectivity([{ ...candidate, problems: [] }], options, signal);
        console.log(tested.cliAddress, tested.problems.map((text) => text.split(' Open')[0]).join(' '));
      }`;
    const incoming = '203.0.113.2 node1 (10.88.1.2) cannot reach 10.88.2.2 on 1443/tcp.';
    expect((await node(['--input-type=module', '-e', script])).all.split('\n')).toEqual([
      `${incoming} The machine cannot reach node1 (10.88.1.2) on 7700/tcp, 8301/tcp.`,
      incoming,
    ]);
  });
});

describe("Docker Hub's pull limit", () => {
  it('refuses the setup if it is used up, unless the server has a mirror or a login', async () => {
    hub.remaining = 0;
    await writeFile(path('node1/daemon.json'), '{ "registry-mirrors": [] }');
    await writeFile(path('node2/daemon.json'), '{\n "registry-mirrors": [\n "http://127.0.0.1:1"]\n}');
    await writeFile(path('node3/config.json'), '{ "auths": { "https://index.docker.io/v1/": {} } }');
    expect((await dryRun()).findings).toEqual([
      expect.stringMatching(
        /0 anonymous pulls left, but the machine needs up to 5\. Run `docker login`.*apt-get install/,
      ),
    ]);
    expect(hub.requests).toEqual(['node1 GET auth.docker.io', 'node1 HEAD registry-1.docker.io']);
  });

  it('is compared with the missing images of all servers that share it', async () => {
    Object.assign(hub, { remaining: 5, source: '2001:db8::' });
    const images = (await readFile('docker-compose.yml', 'utf8')).match(/(?<=image: )(caddy|haproxy):\S+/g);
    await writeFile(path('node2/images'), images?.join('\n') ?? '');
    const problem = expect.stringContaining('the 2 machines that share this limit need up to 6.');
    expect((await dryRun(TARGETS.slice(0, 2))).findings).toEqual([problem, problem]);
  });

  it.each([5, undefined])('is no problem if Docker Hub reports %s remaining pulls', async (remaining) => {
    hub.remaining = remaining;
    expect((await dryRun(['root@node1'])).findings).toEqual([]);
  });
});

describe('`--identity`', () => {
  it('is suggested if the key is rejected, and must be a file', async () => {
    const init = ['cluster', 'init', 'root@node1', '--plan'];
    expect((await covey(init)).all).toMatch(/Permission denied.*--identity KEY/s);
    expect(await covey([...init, '-i', 'missing.pem'])).toMatchObject({ exitCode: 65 });
  });

  it('applies to later commands of the cluster, whatever its path and even if another key is gone', async () => {
    await mkdir(path('my keys'));
    await writeFile(path('my keys/100%.pem'), await readFile(path('key')), { mode: 0o600 });
    vi.stubEnv('HOME', path('home'));
    for (const key of ['my keys/100%.pem', 'gone.pem']) await saveIdentity('office', path(key));
    vi.unstubAllEnvs();
    const secure = (cluster: string) =>
      covey(['cluster', 'secure', 'root@node1'], { COVEY_CLUSTER: cluster });
    expect((await secure('office')).all).toContain('Cannot secure the cluster');
    expect((await secure('other')).all).toContain('Permission denied');
  });
});
