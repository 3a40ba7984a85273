import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { recordSchema } from '../../../../src/app/record.ts';
import { TENANT_FIREWALL_RULES, tenantFirewallCheck } from '../../../../src/handlers/tenants/firewall.ts';

/** Both exist only in the test's namespaces, which have no link to the host's network. */
const LINK_LOCAL = '169.254.77.2';
const PUBLIC = '192.0.2.2';

const FIREWALL_MODULE = new URL('../../../../src/handlers/tenants/firewall.ts', import.meta.url);
/** A program that prints the rules of its network namespace. */
const READ_RULES = `console.log(await (await import('${FIREWALL_MODULE}')).readFirewallRules())`;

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

it.each(['iptables-nft', 'iptables-legacy'])(
  'with %s, the check reports each missing rule, and its suggested command adds it',
  async (iptables) => {
    const node = await namespace();
    const record = recordSchema.parse({ repo_url: 'u', branch: 'b', master: 'n1', owner: 'agency' });
    const check = tenantFirewallCheck({
      node: 'n1',
      apps: () => [{ name: 'shop', record }],
      readRules: async () =>
        (await node.start([process.execPath, '--input-type=module', '-e', READ_RULES])).stdout,
      engine: { container: async () => undefined } as never,
      caddy: 'caddy',
      port: 7700,
    });
    const runCheck = () => check.run(AbortSignal.timeout(20_000));
    const paste = (command: string) =>
      node.start(['sh', '-c', command.replaceAll('iptables ', `${iptables} `)]);
    const suggested = async () => /`(.+?)`/.exec((await runCheck()).hint)?.[1] ?? '';

    expect(await suggested()).toBe(TENANT_FIREWALL_RULES.join(' && '));
    await paste(await suggested());
    expect(await runCheck()).toMatchObject({ state: 'ok' });

    await paste('iptables -t mangle -D FORWARD -i cvt-+ -d 169.254.0.0/16 -j DROP');
    expect(await runCheck()).toMatchObject({
      state: 'warning',
      found: expect.stringMatching(/from the cloud's metadata service$/),
    });
    await paste(await suggested());
    expect(await runCheck()).toMatchObject({ state: 'ok' });
  },
);
