import { beforeAll, describe, expect, it } from 'vitest';
import { findClusterFirewall } from '../../../src/cli/cluster/firewall/joining.ts';
import { createSshMachine } from '../../../src/cli/cluster/ssh.ts';
import { TENANT_FIREWALL_RULES } from '../../../src/handlers/tenants/firewall.ts';
import { ADDRESS, ADDRESS_V6, PORTS, useFirewallMachine } from './firewall-machine.ts';

const { sh, succeeds, setNeeds, firewall, openFor, reboot } = useFirewallMachine('trixie');
const { signal } = new AbortController();
const NODE = 'node 192.0.2.2';
const SUCCESS = { exitCode: 0, stderr: '' };

const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 40_000, interval: 500 });
const leftovers = () =>
  sh(`find /etc /run /usr/local /var/lib/covey -name '*covey-firewall*' -o -name firewall.conf -o -name firewall-status
      nft list tables 2>&1 | grep covey || true; ufw show added | grep covey || true`);
const echoesUdp = (from: string, port: number) =>
  succeeds(`echo hello | ip netns exec ${from} socat -t 1 - UDP4:${ADDRESS}:${port} | grep hello`);
const findFirewall = (note: (text: string) => void = expect.fail) =>
  findClusterFirewall([createSshMachine('root@server')], note, signal);

describe('before the firewall is applied', () => {
  it('rejects a node whose peer is too old to list the nodes', async () => {
    expect(await firewall(['--apply'])).toMatchObject({
      failed: true,
      stderr: expect.stringContaining('covey cluster upgrade'),
    });
  });

  it('prints the rules, and does not close a port in use without --force', async () => {
    await setNeeds(NODE, 'tcp 1; flush ruleset');
    expect((await firewall([])).stdout).toContain('tcp dport { 80, 7700 } accept');
    expect(JSON.parse((await firewall(['--format', 'ufw', '--json'])).stdout)).toMatchObject({
      installed: false,
      rules: expect.stringContaining('ufw allow in from 192.0.2.2 comment covey'),
    });
    expect(await firewall(['--apply'])).toMatchObject({
      exitCode: 72,
      stderr: expect.stringContaining('9100/tcp (socat)'),
    });
    expect(await findFirewall()).toBeUndefined();
    expect(await leftovers()).toBe('');
    expect(await openFor('client')).toEqual(PORTS);
  });

  it('rejects a node that reaches another node from a different address', async () => {
    await setNeeds('node 198.51.100.2');
    expect((await firewall(['--apply', '--force'])).stderr).toContain('--allow 198.51.100.1');
  });

  it('undoes rules that block the proxy through which SSH connects', async () => {
    await setNeeds(NODE);
    await sh('systemd-run -q socat TCP-LISTEN:2022,fork TCP:127.0.0.1:22');
    const { stderr } = await firewall(['--apply', '--force'], 'ssh://root@server:2022');
    expect(stderr).toContain('A new SSH connection');
    expect(await openFor('client', [2022])).toEqual([]);
    await sh('touch -d "-1 minute" /run/covey-firewall/trial');
    await eventually(leftovers).toBe('');
    expect(await openFor('client', [2022])).toEqual([2022]);
  });
});

describe.each(['nftables', 'ufw'])('with %s', (backend) => {
  beforeAll(async () => {
    await setNeeds(NODE);
    if (backend === 'ufw')
      await sh(
        'ufw allow OpenSSH; ufw allow 80/tcp; ufw allow from 192.0.2.77 to any port 6000; ufw --force enable',
      );
  });

  it('opens the public ports to clients, and all ports to nodes and containers', async () => {
    const allowed = ['9100', '9000-9200', '60000-61000/udp', '2001:DB8:1:0::/64', '10.1.0.0/16'];
    expect(
      await firewall(['--apply', '--force', ...allowed.flatMap((each) => ['--allow', each])]),
    ).toMatchObject(SUCCESS);
    expect(await sh('cat /var/lib/covey/firewall-status')).toBe(`active ${backend}`);
    for (const host of [ADDRESS, ADDRESS_V6]) {
      expect(await openFor('client', [22, ...PORTS], host)).toEqual([22, 80, 7700, 9100]);
      expect(await succeeds(`ip netns exec client ping -c 1 ${host}`)).toBe(true);
    }
    expect(await openFor('node')).toEqual(PORTS);
    expect(await openFor('container')).toEqual(PORTS);
    expect([await echoesUdp('node', 8301), await echoesUdp('client', 8301)]).toEqual([true, false]);
    expect(await sh(`echo offer | ip netns exec client socat -t 1 - UDP4:${ADDRESS}:68,sourceport=67`)).toBe(
      'offer',
    );
  });

  it('retains the other exceptions and the rules for tenants when exceptions are removed', async () => {
    await sh(TENANT_FIREWALL_RULES.join('\n'));
    expect(await firewall(['--apply', '--disallow', '9100', '--disallow', '9000-9200'])).toMatchObject(
      SUCCESS,
    );
    expect(await openFor('client')).toEqual([80, 7700]);
    expect(await openFor('tenant')).toEqual([80]);
    expect(await sh(backend === 'ufw' ? 'ufw status' : 'nft list table inet covey')).toContain(
      '2001:db8:1::/64',
    );
  });

  it('follows nodes and app ports without closing established connections', async () => {
    await sh(`rm -f /run/in /run/out; echo before > /run/in
      systemd-run -q ip netns exec node sh -c 'tail -f /run/in | socat - TCP:${ADDRESS}:8300 > /run/out'`);
    await eventually(() => sh('cat /run/out')).toBe('before');
    await setNeeds('tcp 5432', 'tcp 6000');
    await eventually(() => openFor('node')).toEqual([80, 5432, 7700]);
    await sh('echo after >> /run/in');
    await eventually(() => sh('cat /run/out')).toBe('before\nafter');
    expect(await sh('ufw show added')).not.toContain('6000/tcp');
    await setNeeds(NODE);
    await eventually(() => openFor('client')).toEqual([80, 7700]);
  });

  it('admits a joining machine at once, and for one hour', async () => {
    const cluster = await findFirewall();
    await expect(cluster?.admit('../x')).rejects.toThrow('not a valid IPv4 address');
    await cluster?.admit('192.0.2.3');
    expect(await openFor('joiner')).toEqual(PORTS);
    await sh('touch -d "-1 hour" /run/covey-firewall/admitted/*');
    await eventually(() => openFor('joiner')).toEqual([80, 7700]);
  });

  it('opens a new port of sshd, and of its socket unit', async () => {
    await sh('echo Port 2201 > /etc/ssh/sshd_config.d/port.conf; systemctl restart ssh');
    await eventually(() => openFor('client', [2201], ADDRESS_V6)).toEqual([2201]);
    await sh(`rm /etc/ssh/sshd_config.d/port.conf; mkdir /run/systemd/system/ssh.socket.d
      printf '[Socket]\\nListenStream=2202\\n' > /run/systemd/system/ssh.socket.d/port.conf
      systemctl daemon-reload; systemctl stop ssh; systemctl start ssh.socket`);
    await eventually(() => openFor('client', [2202])).toEqual([2202]);
  });

  it('restores the rules after a reboot', async () => {
    await reboot();
    await eventually(() => openFor('client', [22, ...PORTS])).toEqual([22, 80, 7700]);
    expect(await openFor('node')).toEqual(PORTS);
  });

  it('blocks no node while the list of nodes is missing', async () => {
    await sh('rm /var/lib/covey/firewall-needs');
    await eventually(() => sh('cat /var/lib/covey/firewall-status')).toMatch(/^failed .* lists no nodes/);
    expect(await openFor('node')).toEqual(PORTS);
    await setNeeds(NODE);
    await eventually(() => sh('cat /var/lib/covey/firewall-status')).toBe(`active ${backend}`);
  });

  if (backend === 'nftables') {
    it('restores a flushed table, and deletes it while the service is stopped', async () => {
      await sh('nft flush ruleset');
      await eventually(() => openFor('client')).toEqual([80, 7700]);
      await sh('systemctl stop covey-firewall');
      expect(await openFor('client')).toEqual(PORTS);
      await sh('systemctl start covey-firewall');
    });

    it('removes everything, and leaves a new node open if it has other services', async () => {
      const notes: string[] = [];
      const cluster = await findFirewall((note) => notes.push(note));
      expect(await firewall(['--remove'])).toMatchObject(SUCCESS);
      await cluster?.extendTo(createSshMachine('root@server'));
      expect(notes).toEqual([expect.stringContaining('would close 9100/tcp')]);
      expect(await leftovers()).toBe('');
      expect(await openFor('client')).toEqual(PORTS);
    });
  } else {
    it("retains SSH and the operator's rules on removal, and copies the exceptions to a new node", async () => {
      await sh('ufw delete allow OpenSSH');
      await eventually(() => sh('ufw show added')).toContain("22/tcp comment 'covey'");
      const cluster = await findFirewall();
      expect(await firewall(['--remove'])).toMatchObject({ exitCode: 72 });
      await sh('/usr/local/sbin/covey-firewall remove');
      expect(await leftovers()).toBe('');
      expect(await openFor('node', [22, ...PORTS])).toEqual([22, 80]);
      await cluster?.extendTo(createSshMachine('root@server'));
      expect(await sh('ufw show added')).toContain("from 10.1.0.0/16 comment 'covey'");
    });

    it('applies the rules twice in a row although ufw limits new SSH connections', async () => {
      await sh('ufw insert 1 limit from 0.0.0.0/0 to any port 22,2222 proto tcp');
      expect(await firewall(['--apply'])).toMatchObject(SUCCESS);
      expect(await firewall(['--apply'])).toMatchObject(SUCCESS);
      await sh('ufw delete limit from 0.0.0.0/0 to any port 22,2222 proto tcp');
    });
  }
});
