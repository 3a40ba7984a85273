import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { run } from '../../../lab/run.ts';
import { images } from '../../../lab/settings.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { readHaproxy } from '../../../src/render/haproxy/checks.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { sendTcp, visitAt } from './direct-client.ts';
import { echoUpstream } from './streams.ts';
import { startNode } from './support.ts';

const signal = AbortSignal.timeout(300_000);
const HOST = 'a.example.com';

/** Starts a node with a site and an app port 2222 that both respond with the client's address. */
async function setUp(options: Parameters<typeof startNode>[0], ipv6: boolean) {
  const node = await startNode({ ...options, publish: [2222] });
  onTestFinished(() => node.dispose());
  // The echo server is reached over Docker's default bridge, which is up only while a container is
  // attached.
  const keeper = ['run', '--detach', '--rm', '--entrypoint', 'sleep', images.caddy, '300'];
  const id = (await run(['docker', ...keeper])).trim();
  onTestFinished(async () => {
    await run(['docker', 'rm', '--force', id]);
  });
  const echo = await echoUpstream();
  onTestFinished(() => echo.close());
  const caddyfile = `http://${HOST}, https://${HOST} {\n\trespond {remote_host}\n}`;
  const app = { name: 'foo', master: 'n1', caddyfile, maintenance: false };
  await node.caddy.load(renderCaddy({ node: 'n1', apps: [app], settings: { internalCa: true } }), signal);
  const [ct, port] = echo.address.split(':');
  const frontend = { mode: 'tcp', bind: ['*:2222'] };
  const backend = { ct, port: Number(port), peer_port: 2222, server_option: 'send-proxy' };
  const haproxy = readHaproxy({ raw: { frontend, backends: [backend] } });
  const config = renderHaproxy({
    node: 'n1',
    members: [{ name: 'n1', address: '192.0.2.7' }],
    apps: [{ name: 'raw', master: 'n1', ip: '192.0.2.7', domains: [], maintenance: false, haproxy }],
    settings: { ...haproxyDefaults, ipv6 },
  });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
  return node;
}

/** Returns the first line of the response on port 2222, which is the PROXY header. */
const proxyLine = async (address: string) => (await sendTcp(address, 2222, 'hello')).split('\r\n')[0];

it('serves IPv6 clients on all ports, and preserves their addresses', async () => {
  const id = randomBytes(3).toString('hex');
  const network = `covey-test-six-${id}`;
  // No group starts with 0, so the prefix is already in canonical form.
  const prefix = `fd${id.slice(0, 2)}:1${id.slice(3)}`;
  await run(['docker', 'network', 'create', '--ipv6', '--subnet', `${prefix}::/64`, network]);
  onTestFinished(async () => {
    await run(['docker', 'network', 'rm', network]);
  });
  const node = await setUp({ network }, true);
  const field = `{{(index .NetworkSettings.Networks "${network}").GlobalIPv6Address}}`;
  const address = (
    await run(['docker', 'inspect', '--format', field, node.settings.haproxyContainer])
  ).trim();
  // Until duplicate address detection has finished for the network's gateway address, the kernel
  // uses another address of this machine as the source.
  const own = Object.values(networkInterfaces()).flatMap((all = []) => all.map((each) => each.address));
  const isOurs = (text = '') => isIPv6(text) && [...own, `${prefix}::1`].includes(text);
  const clientAddress = expect.toSatisfy(isOurs);
  expect(await visitAt(address, 'http', HOST)).toMatchObject({ status: 200, body: clientAddress });
  // Caddy issues the certificate in the background.
  const overTls = () => visitAt(address, 'https', HOST).catch(({ message }: Error) => message);
  await expect.poll(overTls, { timeout: 15_000 }).toMatchObject({ status: 200, body: clientAddress });
  const [protocol, family, source] = (await proxyLine(address))?.split(' ') ?? [];
  expect([protocol, family, isOurs(source)]).toEqual(['PROXY', 'TCP6', true]);
  // IPv4 clients are still served.
  expect((await visitAt(node.address, 'http', HOST)).body).toMatch(/^\d+\.\d+\.\d+\.\d+$/);
  expect(await proxyLine(node.address)).toMatch(/^PROXY TCP4 /);
});

it('serves IPv4 clients on a host whose kernel has no IPv6', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'covey-six-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  // Such a kernel fails every attempt to create an IPv6 socket with EAFNOSUPPORT.
  const denySocket = { names: ['socket'], action: 'SCMP_ACT_ERRNO', errnoRet: 97 };
  const syscalls = [{ ...denySocket, args: [{ index: 0, value: 10, op: 'SCMP_CMP_EQ' }] }];
  const profile = join(dir, 'without.json');
  await writeFile(profile, JSON.stringify({ defaultAction: 'SCMP_ACT_ALLOW', syscalls }));
  const haproxyRun = ['--security-opt', `seccomp=${profile}`];
  const node = await setUp({ haproxyRun }, false);
  expect((await visitAt(node.address, 'http', HOST)).status).toBe(200);
  expect(await proxyLine(node.address)).toMatch(/^PROXY TCP4 /);
  // Confirm that the profile works: HAProxy cannot bind an IPv6 address under it.
  await expect(setUp({ haproxyRun }, true)).rejects.toThrow(/\[::\]|:::80/);
});
