import type { Config } from '../../config/schema.ts';
import type { ConsulClient } from '../../consul/client.ts';
import type { Members } from '../../consul/members.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import type { Engine } from '../../docker/engine.ts';
import type { PeerClients } from '../../rpc/peer-client.ts';
import type { TlsMaterial } from '../../rpc/tls.ts';
import type { Store } from '../../volumes/store.ts';
import type { Certificates } from '../certificates/certificates.ts';

/** The components of a node that the doctor checks inspect. */
export interface ExaminerDeps {
  config: Config;
  /** The TLS material that the peer is running with. Undefined without TLS. */
  tls: TlsMaterial | undefined;
  engine: Engine;
  compose: Pick<Compose, 'version'>;
  store: Pick<Store, 'root' | 'snapshots' | 'troubles'>;
  consul: ConsulClient;
  members: Members;
  peer: PeerClients;
  certificates: Pick<Certificates, 'roots'>;
}
