import type { Config } from '../config/schema.ts';
import type { ActionDeps } from '../engine/actions/action.ts';
import { createActions, type NodeActions } from '../engine/actions/table.ts';
import type { Certificates } from './certificates/certificates.ts';
import { dockerDisk } from './doctor/disk.ts';
import { allListeners, ports } from './doctor/ports.ts';
import type { Proxies } from './proxies/proxies.ts';
import type { Secrets } from './secrets/secrets.ts';
import type { Transfers } from './transfers/transfers.ts';

/** What this node does for a plan, as its settings say, by the parts that it has. */
export function createNodeActions(
  config: Config,
  parts: Pick<
    ActionDeps,
    | 'node'
    | 'address'
    | 'compose'
    | 'git'
    | 'engine'
    | 'store'
    | 'registration'
    | 'takeRelease'
    | 'takeImages'
    | 'regainImage'
    | 'mounts'
    | 'tenants'
  > & {
    transfers: Pick<Transfers, 'handOff' | 'isShared' | 'isPinned'>;
    certificates: Pick<Certificates, 'take'>;
    secrets: Pick<Secrets, 'files'>;
    proxies: Pick<Proxies, 'check' | 'idle' | 'requests' | 'balance' | 'standIn'>;
  },
): NodeActions {
  const { transfers, certificates, secrets, proxies, ...others } = parts;
  const { engine } = others;
  const { health, cutover, caddyContainer } = config;
  const { handOff, isShared, isPinned } = transfers;
  return createActions({
    ...others,
    handOff,
    isShared,
    isPinned,
    health,
    cutover,
    caddyContainer,
    takeCertificates: certificates.take,
    checkRoutes: proxies.check,
    internalCertificates: config.certificates === 'internal',
    host: {
      listeners: allListeners,
      haproxySockets: (signal) => ports({ config, engine }).socketsOf('haproxy', signal),
      dockerDisk: () => dockerDisk(engine),
      missingSecrets: secrets.files.missing,
    },
    deployRoot: config.deploy,
    driver: config.driver.name,
    dockerConfig: config.docker.config,
    logBounds: config.containerLogs.maxSize === 'off' ? undefined : config.containerLogs,
    proxiesIdle: proxies.idle,
    caddyRequests: proxies.requests,
    balance: proxies.balance,
    standIn: proxies.standIn,
  });
}
