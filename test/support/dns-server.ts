import { type DnsServer, startDnsServer } from '../../lab/dns-server.ts';
import { aptInstall } from '../../lab/host/apt.ts';
import { ensureDocker } from '../../lab/host/engine.ts';
import type { DnsProvider } from '../../src/handlers/ingress/dns/providers/provider.ts';
import { createRfc2136Provider } from '../../src/handlers/ingress/dns/providers/rfc2136.ts';
import { freePort } from './free-port.ts';

export type TestDnsServer = DnsServer & { provider: DnsProvider };

/** Starts Knot on loopback, and returns it with covey's provider for it. Call `remove` afterwards. */
export async function startLoopbackDnsServer(zone = 'covey.test'): Promise<TestDnsServer> {
  await aptInstall(['knot-dnsutils']);
  await ensureDocker(() => undefined);
  const server = await startDnsServer({ zone, loopbackPort: await freePort() });
  const provider = createRfc2136Provider(
    zone,
    { host: server.address, port: server.port },
    server.credentials,
  );
  return { ...server, provider };
}
