import { connectToPeer, type PeerConnection } from './connection.ts';
import type { DialTimes, PeerTarget } from './dial.ts';
import type { TlsMaterial } from './tls.ts';

export interface PeerChannels {
  /**
   * Returns the connection to a node. If its address has changed, the old connection is replaced.
   */
  to(node: { name: string; address: string; port: number }): PeerConnection;
  /** Closes the connections to all nodes that are not in `names`, because they left the cluster. */
  retainOnly(names: string[]): void;
  close(): void;
}

/**
 * Creates a pool of peer connections. Each node's certificate must contain its name. Without `tls`,
 * connections are plaintext.
 */
export function createPeerChannels(options: {
  tls: TlsMaterial | undefined;
  times?: Partial<DialTimes>;
}): PeerChannels {
  const pool = new Map<string, { target: PeerTarget; connection: PeerConnection }>();

  function drop(name: string): void {
    pool.get(name)?.connection.close();
    pool.delete(name);
  }

  return {
    to: ({ name, address, port }) => {
      const existing = pool.get(name);
      if (existing?.target.host === address && existing.target.port === port) return existing.connection;
      drop(name);
      const target = { host: address, port, name };
      const connection = connectToPeer(target, options);
      pool.set(name, { target, connection });
      return connection;
    },
    retainOnly: (names) => {
      const retained = new Set(names);
      for (const name of [...pool.keys()]) if (!retained.has(name)) drop(name);
    },
    close: () => {
      for (const name of [...pool.keys()]) drop(name);
    },
  };
}
