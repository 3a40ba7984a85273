import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run, until } from '../../../lab/run.ts';
import { images } from '../../../lab/settings.ts';
import { type DnsLookup, serveContainerDns } from '../../../src/proxy/haproxy/dns.ts';
import { initCa, issueCertificate } from '../../../src/rpc/ca.ts';
import { freePort } from '../../support/free-port.ts';
import { visitTls } from './http-client.ts';

/** A private CA with an ACME server, like one that an operator runs inside a company. */
export interface AcmeCa {
  /** The ACME directory URL, as containers on the network reach it. */
  directory: string;
  /** Path of the PEM file with the root that signed the ACME server's own certificate. */
  serverRoot: string;
  /** The root of the certificates that the CA issues, in PEM. */
  root: string;
  /** Returns the number of certificates issued so far. */
  issued(): Promise<number>;
  /** Returns the number of orders so far, including failed ones. */
  orders(): Promise<number>;
  dispose(): Promise<void>;
}

const HOST = 'acme-ca';
const PORT = 14_000;
const MANAGEMENT_PORT = 15_000;

/**
 * Starts Pebble on a Docker network. Pebble resolves the hosts that it challenges through `lookup`,
 * and connects to their standard ports.
 */
export async function startAcmeCa(network: string, lookup: DnsLookup): Promise<AcmeCa> {
  await using cleanup = new AsyncDisposableStack();
  const format = '{{(index .IPAM.Config 0).Gateway}}';
  const gateway = (await run(['docker', 'network', 'inspect', '--format', format, network])).trim();
  const dns = await serveContainerDns({ host: gateway, port: 0 }, lookup);
  cleanup.defer(() => dns.close());
  const ca = await startPebble({ network, dnsServer: `${gateway}:${dns.port}` });
  cleanup.defer(ca.dispose);
  const resources = cleanup.move();
  return { ...ca, dispose: () => resources.disposeAsync() };
}

/**
 * Starts Pebble with a DNS server. On the network `host`, it listens on free loopback ports.
 * @param options.address a fixed address on another network, for clients that cannot resolve its name
 */
export async function startPebble({
  network,
  dnsServer,
  address,
  lifetimeSeconds,
}: {
  network: string;
  dnsServer: string;
  address?: string;
  lifetimeSeconds?: number;
}): Promise<AcmeCa> {
  await using cleanup = new AsyncDisposableStack();
  const dir = await mkdtemp(join(tmpdir(), 'covey-acme-'));
  cleanup.defer(() => rm(dir, { recursive: true }));
  const { cert: serverRoot } = await initCa({ dir });
  await issueCertificate({ name: HOST, role: 'peer', dir, out: dir, san: address ? [address] : [] });
  const loopback =
    network === 'host'
      ? {
          listenAddress: `127.0.0.1:${await freePort()}`,
          managementListenAddress: `127.0.0.1:${await freePort()}`,
        }
      : undefined;
  await writeFile(
    join(dir, 'pebble.json'),
    JSON.stringify({ pebble: { ...settings, ...loopback, certificateValidityPeriod: lifetimeSeconds } }),
  );

  const id = await run([
    ...['docker', 'run', '--detach', '--network', network, ...(address ? ['--ip', address] : [])],
    ...['--user', `${process.getuid?.()}:${process.getgid?.()}`, '--volume', `${dir}:/etc/pebble:ro`],
    ...(loopback ? [] : ['--network-alias', HOST, '--publish', `127.0.0.1::${MANAGEMENT_PORT}`]),
    // Validate without a delay, and require a new challenge for each certificate.
    ...['--env', 'PEBBLE_VA_NOSLEEP=1', '--env', 'PEBBLE_AUTHZREUSE=0'],
    ...[images.pebble, '-config', '/etc/pebble/pebble.json', '-dnsserver', dnsServer],
  ]);
  cleanup.defer(async () => {
    await run(['docker', 'rm', '--force', '--volumes', id]);
  });
  const published =
    loopback?.managementListenAddress ?? (await run(['docker', 'port', id, `${MANAGEMENT_PORT}/tcp`]));
  const port = Number(/:(\d+)$/m.exec(published)?.[1]);
  const endpoint = loopback?.listenAddress ?? `${address ?? HOST}:${PORT}`;
  const ca = await readFile(serverRoot, 'utf8');
  // The CA is not up yet, and `until` retries.
  const fetchRoot = () => getManagement(port, '/roots/0', ca).catch(() => undefined);
  const root = await until(fetchRoot, {
    timeout: 30_000,
    every: 50,
    describe: () => 'the CA does not respond; see the log of its container',
  });
  const countInLog = async (text: string) => (await run(['docker', 'logs', id])).split(text).length - 1;
  const resources = cleanup.move();
  return {
    directory: `https://${endpoint}/dir`,
    serverRoot,
    root,
    issued: () => countInLog('Issued certificate serial'),
    orders: () => countInLog('Added order'),
    dispose: () => resources.disposeAsync(),
  };
}

const settings = {
  listenAddress: `0.0.0.0:${PORT}`,
  managementListenAddress: `0.0.0.0:${MANAGEMENT_PORT}`,
  certificate: '/etc/pebble/node.pem',
  privateKey: '/etc/pebble/node.key',
  httpPort: 80,
  tlsPort: 443,
  retryAfter: { authz: 1, order: 1 },
};

/** Returns the body of a response from Pebble's management interface. */
async function getManagement(port: number, path: string, ca: string): Promise<string> {
  const { status, body } = await visitTls(port, HOST, [ca], path);
  if (status !== 200) throw new Error(`the CA responded to ${path} with ${status}`);
  return body;
}
