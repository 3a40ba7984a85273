import type { Config } from '../../../config/schema.ts';
import type { ConsulClient } from '../../../consul/client.ts';
import type { ConsulMembers } from '../../../consul/members.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { PeerClients } from '../../../rpc/peer-client.ts';
import type { TlsMaterial } from '../../../rpc/tls.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { SiteCertificates } from '../../certificates/index.ts';

/** The components of a node that the doctor checks inspect. */
export interface NodeCheckDeps {
  config: Config;
  /** The TLS material that the peer is running with. Undefined without TLS. */
  tls: TlsMaterial | undefined;
  engine: Engine;
  compose: Pick<Compose, 'version'>;
  store: Pick<VolumeStore, 'root' | 'snapshots' | 'blockingLeftovers'>;
  consul: ConsulClient;
  members: ConsulMembers;
  peer: PeerClients;
  certificates: Pick<SiteCertificates, 'roots'>;
}
