import type { Kv } from '../consul/kv.ts';
import type { Member } from '../consul/members.ts';
import type { Logger } from '../lib/logger.ts';
import type { PeerClients } from '../rpc/peer-client.ts';
import type { Memory } from './memory.ts';

/** The timeouts for calls to other nodes, in milliseconds. */
interface ClusterTimeouts {
  /** For a live node to acknowledge a generation. A slower node is reported, and not awaited. */
  acknowledge: number;
  /** The same while requests are held, when clients are waiting. */
  hold: number;
  /** For a node to respond to a quick query. A slower node is skipped. */
  observe: number;
  /** For a node to inspect itself: its doctor checks, or all of its snapshots. */
  examine: number;
  /** For the undo of one step. */
  undo: number;
}

/** The means to read the state of the cluster and to call other nodes. */
export interface ClusterContext {
  /** The name of this node. */
  node: string;
  logger: Logger;
  /** Consul's KV store. If Consul has lost records, reads return the last known ones. */
  kv: Kv;
  /** Returns all members that Consul lists, including failed ones. */
  members: () => Promise<Member[]>;
  memory: Memory;
  peer: PeerClients;
  timeouts: ClusterTimeouts;
  /** The directory that contains the release directories, on every node. */
  deployRoot: string;
  /** The peers have no certificates, so they transfer neither volumes nor images. */
  insecure: boolean;
}
