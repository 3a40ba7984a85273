import { accountChecks } from '../../doctor/accounts.ts';
import { certificateChecks, gitChecks, internalRootChecks } from '../../doctor/certificates.ts';
import { type Check, type Examine, examine } from '../../doctor/check.ts';
import { consulChecks } from '../../doctor/consul.ts';
import { hostDiskChecks, storeChecks } from '../../doctor/disks.ts';
import { dockerChecks, serviceNameChecks } from '../../doctor/docker.ts';
import { peerChecks } from '../../doctor/peers.ts';
import { caddyChecks, haproxyChecks, portChecks } from '../../doctor/proxies.ts';
import { accounts } from './accounts.ts';
import type { ExaminerDeps } from './deps.ts';
import { certificates, git, hostDisks, store } from './disk.ts';
import { ports } from './ports.ts';
import { caddy, consul, docker, haproxy, peers, serviceNames } from './programs.ts';

/**
 * Returns a function that runs all checks of this node, in display order.
 * @param extraChecks the checks that other components provide
 */
export function examiner(deps: ExaminerDeps, extraChecks: readonly Check[] = []): Examine {
  const checks = [
    ...storeChecks(store(deps)),
    ...hostDiskChecks(() => hostDisks(deps)),
    ...accountChecks(accounts(deps)),
    ...certificateChecks(certificates(deps)),
    ...peerChecks(peers(deps)),
    ...dockerChecks(docker(deps)),
    ...serviceNameChecks(serviceNames(deps)),
    ...consulChecks(consul(deps)),
    ...haproxyChecks(haproxy(deps)),
    ...caddyChecks(caddy(deps)),
    ...internalRootChecks(deps.certificates.roots),
    ...portChecks(ports(deps)),
    ...gitChecks(git(deps)),
    ...extraChecks,
  ];
  return (signal) => examine(checks, signal);
}

/** The checks that a peer runs periodically and whose findings it publishes by gossip. */
const PERIODIC_CHECK_NAMES = ['store', 'store space', 'host disk', 'certificate dates', 'service names'];

export function tended(
  deps: Pick<ExaminerDeps, 'config' | 'tls' | 'store'> & {
    engine: Parameters<typeof serviceNames>[0]['engine'];
  },
): Check[] {
  const { config, tls, store: volumeStore } = deps;
  const tlsChecks = tls === undefined ? [] : certificateChecks(certificates({ config, tls }));
  const disks = [
    ...storeChecks(store({ store: volumeStore })),
    ...hostDiskChecks(() => hostDisks({ config })),
  ];
  const names = serviceNameChecks(serviceNames(deps));
  return [...disks, ...names, ...tlsChecks].filter(({ name }) => PERIODIC_CHECK_NAMES.includes(name));
}
