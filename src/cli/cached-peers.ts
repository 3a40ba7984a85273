import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { DEFAULT_PEER_PORT, type PeerTarget } from '../rpc/dial.ts';

/** The fallbacks are limited, because each node that is down costs several seconds. */
const MAX_FALLBACK_PEERS = 4;

/** The required part of the file in which a node's peer caches the cluster state. */
const routesCacheSchema = z.object({ members: z.array(z.object({ name: z.string(), address: z.string() })) });

/**
 * Returns the peers that this node's peer has cached. Returns none on a machine that is not a node.
 */
export async function loadCachedPeers(stateDir: string): Promise<PeerTarget[]> {
  try {
    const { members } = routesCacheSchema.parse(
      JSON.parse(await readFile(join(stateDir, 'routes.json'), 'utf8')),
    );
    return members
      .slice(0, MAX_FALLBACK_PEERS)
      .map(({ name, address }) => ({ name, host: address, port: DEFAULT_PEER_PORT }));
  } catch {
    return []; // the caller reports the real cause: the local peer is unreachable
  }
}
