import { type Check, type RunNodeChecks, runChecks } from '../../lib/check.ts';
import { accountChecks } from './checks/accounts.ts';
import { certificateChecks, gitChecks, internalRootChecks } from './checks/certificates.ts';
import { consulChecks } from './checks/consul.ts';
import { hostDiskChecks, storeChecks } from './checks/disks.ts';
import { dockerChecks, serviceNameChecks } from './checks/docker.ts';
import { peerChecks } from './checks/peers.ts';
import { caddyChecks, haproxyChecks, portChecks } from './checks/proxies.ts';
import { createAccountSource } from './sources/accounts.ts';
import type { NodeCheckDeps } from './sources/deps.ts';
import {
  createCertificateSource,
  createGitSource,
  createStoreSource,
  listHostDisks,
} from './sources/disk.ts';
import { createPortSource } from './sources/ports.ts';
import {
  createCaddySource,
  createConsulSource,
  createDockerSource,
  createHaproxySource,
  createPeerSource,
  createServiceNameSource,
} from './sources/programs.ts';

/**
 * Returns a function that runs all checks of this node, in display order.
 * @param extraChecks returns the checks that other features provide
 */
export function createNodeCheckRunner(
  deps: NodeCheckDeps,
  extraChecks: () => readonly Check[] = () => [],
): RunNodeChecks {
  const checks = [
    ...storeChecks(createStoreSource(deps), deps.config.witness),
    ...hostDiskChecks(() => listHostDisks(deps)),
    ...accountChecks(createAccountSource(deps)),
    ...certificateChecks(createCertificateSource(deps)),
    ...peerChecks(createPeerSource(deps)),
    ...dockerChecks(createDockerSource(deps)),
    ...serviceNameChecks(createServiceNameSource(deps)),
    ...consulChecks(createConsulSource(deps)),
    ...haproxyChecks(createHaproxySource(deps)),
    ...caddyChecks(createCaddySource(deps)),
    ...internalRootChecks(deps.certificates.roots),
    ...portChecks(createPortSource(deps)),
    ...gitChecks(createGitSource(deps)),
  ];
  return (signal) => runChecks([...checks, ...extraChecks()], signal);
}

/** The checks that a peer runs periodically and whose findings it publishes by gossip. */
const PERIODIC_CHECK_NAMES = ['store', 'store space', 'host disk', 'certificate dates', 'service names'];

export function periodicNodeChecks(
  deps: Pick<NodeCheckDeps, 'config' | 'tls' | 'store'> & {
    engine: Parameters<typeof createServiceNameSource>[0]['engine'];
  },
): Check[] {
  const { config, tls, store: volumeStore } = deps;
  const tlsChecks = tls === undefined ? [] : certificateChecks(createCertificateSource({ config, tls }));
  const disks = [
    ...storeChecks(createStoreSource({ store: volumeStore }), config.witness),
    ...hostDiskChecks(() => listHostDisks({ config })),
  ];
  const names = serviceNameChecks(createServiceNameSource(deps));
  return [...disks, ...names, ...tlsChecks].filter(({ name }) => PERIODIC_CHECK_NAMES.includes(name));
}
