import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { TENANT_FIREWALL_RULES } from '../../../../src/handlers/tenants/networks.ts';

/** Both exist only in the test's namespaces, which have no link to the host's network. */
const LINK_LOCAL = '169.254.77.2';
const PUBLIC = '192.0.2.2';

/** Creates an empty network namespace. `run` splits its command at spaces. */
async function namespace() {
  const name = `covey-test-${randomBytes(4).toString('hex')}`;
  await execa('ip', ['netns', 'add', name]);
  onTestFinished(async () => void (await execa('ip', ['netns', 'delete', name])));
  const start = (argv: string[]) => execa('ip', ['netns', 'exec', name, ...argv]);
  return { name, start, run: (command: string) => start(command.split(' ')) };
}

it("the recommended rules block link-local addresses for tenants without relying on Docker's chains", async () => {
  const [tenant, node, outside] = [await namespace(), await namespace(), await namespace()];
  for (const [other, device, prefix] of [
    [tenant, 'cvt-test', '198.51.100'],
    [outside, 'uplink', '192.0.2'],
  ] as const) {
    await node.run(`ip link add ${device} up type veth peer name eth0 netns ${other.name}`);
    await node.run(`ip address add ${prefix}.1/24 dev ${device}`);
    await other.run(`ip address add ${prefix}.2/24 dev eth0`);
    await other.run('ip link set eth0 up');
    await other.run(`ip route add default via ${prefix}.1`);
  }
  await outside.run(`ip address add ${LINK_LOCAL}/32 dev eth0`);
  await node.run(`ip route add ${LINK_LOCAL}/32 via ${PUBLIC}`);
  await node.start(['sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward']);

  const listen = "net.createServer((socket) => socket.destroy()).listen(8080, () => console.log('ready'))";
  const server = outside.start([process.execPath, '-e', listen]);
  const exited = server.catch(() => undefined); // it is killed below
  onTestFinished(async () => {
    server.kill();
    await exited;
  });
  await once(server.stdout, 'data');
  const connect = (from: typeof node, address: string) =>
    from.start(['timeout', '2', 'bash', '-c', `: < /dev/tcp/${address}/8080`]);
  await connect(tenant, LINK_LOCAL);

  for (const rule of TENANT_FIREWALL_RULES) await node.run(rule);
  // Docker with the iptables backend puts its own rules first each time it starts.
  await node.run('iptables -I FORWARD -i cvt-test -j ACCEPT');

  await expect(connect(tenant, LINK_LOCAL)).rejects.toMatchObject({ exitCode: 124 });
  await connect(tenant, PUBLIC);
  await connect(node, LINK_LOCAL);
});
