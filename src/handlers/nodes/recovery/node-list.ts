import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { openSourcesCache } from '../../../cluster/sources.ts';
import type { Config } from '../../../config/schema.ts';
import { readIfExists } from '../../../lib/files.ts';
import { readJson } from '../../../lib/json.ts';
import type { Logger } from '../../../lib/logger.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../../lib/state-file.ts';
import { type NodeAddress, nodeAddressSchema } from './record.ts';

/** The nodes of the cluster when Consul last had a leader. Without one, Consul may list none. */
export interface StoredNodeList {
  /** Returns true if this node has never been part of a working cluster. */
  isNew(): boolean;
  /** Returns the stored nodes, or for a new node the addresses that it was set up to join. */
  nodes(): readonly NodeAddress[];
  set(nodes: readonly NodeAddress[]): Promise<void>;
}

export async function openStoredNodeList(
  config: Pick<Config, 'state' | 'consul'>,
  logger: Logger,
): Promise<StoredNodeList> {
  const file = await openStateFile(join(config.state, 'nodes.json'), {
    schema: z.array(nodeAddressSchema),
    empty: [],
    loss: logStateLoss(logger, 'the list of nodes is read from the cached routes'),
    sync: true,
  });
  const isNew = () => file.value().length === 0;

  async function set(nodes: readonly NodeAddress[]): Promise<void> {
    const storedName = (address: string) => file.value().find((each) => each.address === address)?.name;
    const next = nodes.map(({ name, address }) => ({
      name: name === address ? (storedName(address) ?? name) : name,
      address,
    }));
    if (JSON.stringify(next) !== JSON.stringify(file.value())) await logFailedWrite(logger, file.set(next));
  }

  // An earlier version stored the nodes only with its routes.
  if (isNew()) await set((await openSourcesCache(config.state, logger).load())?.members ?? []);
  const toJoin = isNew() ? await readJoinAddresses(config) : [];
  return { isNew, nodes: () => (isNew() ? toJoin : file.value()), set };
}

async function readJoinAddresses({ consul }: Pick<Config, 'consul'>): Promise<NodeAddress[]> {
  const text = await readIfExists(join(dirname(consul.tokenFile), 'node.json'));
  const addresses = readJson(text ?? '', z.object({ retry_join: z.array(z.string()) }))?.retry_join ?? [];
  return addresses.filter((address) => isIP(address) !== 0).map((address) => ({ name: address, address }));
}
