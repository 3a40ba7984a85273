import { once } from 'node:events';
import { createServer } from 'node:net';
import { SWARM_PREFIX } from '../../app/keys.ts';
import { type ClusterView, recordedAppsIn } from '../../cluster/view.ts';
import {
  type AppFinding,
  type Check,
  combineAppFindings,
  defineChecks,
  errorFinding,
} from '../../lib/check.ts';
import { hasCode } from '../../lib/files.ts';
import { boundAddressesIn } from '../../render/haproxy/checks.ts';

const HINT =
  'Restore the address (`ip address` lists those of the node), ' +
  "or change `bind` in HAPROXY and deploy. For the address of Docker's bridge, " +
  'write `ipv4@host.docker.internal:PORT`.';

/**
 * Reports apps that bind an IP address that this node does not have. HAProxy accepts such a bind,
 * but no connection arrives there.
 */
export function bindAddressChecks(view: () => ClusterView | undefined): Check[] {
  return defineChecks(HINT, {
    'app addresses': async () => {
      const findings: AppFinding[] = [];
      for (const [name, addresses] of boundAddressesOf(view())) {
        for (const address of addresses) {
          if (await isAssignedAddress(address)) continue;
          const finding = errorFinding(
            `${name} is unreachable at ${address}: this node has no such address`,
            HINT,
          );
          findings.push({ ...finding, app: name, reason: 'bind-address-missing', subject: address });
        }
      }
      return combineAppFindings(findings, 'this node has every address that apps bind');
    },
  });
}

function* boundAddressesOf(view: ClusterView | undefined): Iterable<[name: string, addresses: string[]]> {
  if (view === undefined) return;
  for (const { name, record } of recordedAppsIn(view)) yield [name, boundAddressesIn(record.haproxy, 'app')];
  for (const each of view.swarm ?? [])
    if ('value' in each) yield [`${SWARM_PREFIX}${each.key}`, boundAddressesIn(each.value.haproxy, 'swarm')];
}

/**
 * Tries to bind the address; the peer shares the host's network. `os.networkInterfaces` would omit
 * `docker0` while no container is attached to it.
 */
export async function isAssignedAddress(host: string): Promise<boolean> {
  const server = createServer().listen({ host, port: 0 });
  try {
    await once(server, 'listening');
    return true;
  } catch (thrown) {
    if (hasCode(thrown, 'EADDRNOTAVAIL', 'EAFNOSUPPORT')) return false;
    throw thrown;
  } finally {
    server.close();
  }
}
