// The nodes and ports that this node's firewall has to allow. node/firewall reads them on the host.

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { Config } from '../../../config/schema.ts';
import { readIfExists, writeIfChanged } from '../../../lib/files.ts';
import type { Logger } from '../../../lib/logger.ts';
import { PUBLIC_PORTS } from '../../../lib/node-ports.ts';
import { poll } from '../../../lib/retry.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../../lib/state-file.ts';
import { proxyPathsOf } from '../../../proxy/paths.ts';
import { LOCAL_ADDRESS, publicAppPorts } from '../../../render/haproxy/public-ports.ts';
import { type NodeAddress, nodeAddressSchema } from '../recovery/record.ts';

const POLL_INTERVAL_MS = 1_000;
/** A node that Consul has dropped calls every few seconds until it is a member again. */
const RETURN_WINDOW_MS = 120_000;
const MAX_STORED_NODES = 500;

/** Identifies a file's content. It is synchronous, because waking the thread pool costs much more. */
function fileVersion(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  return `${stats?.ino} ${stats?.mtimeMs}`;
}

export interface FirewallNeeds {
  /** Reopens the firewall to the last address of a former member that has called this peer. */
  onCallFrom(node: string): void;
  /** Keeps the file `firewall-needs` current until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}

interface FirewallNeedsDeps {
  config: Pick<Config, 'state' | 'run' | 'listen' | 'metrics' | 'witness' | 'insecure'>;
  /** Returns the members that have not left. It must also work while Consul is down. */
  nodes(): readonly NodeAddress[];
  logger: Logger;
}

export function createFirewallNeeds({ config, nodes, logger }: FirewallNeedsDeps): FirewallNeeds {
  const lastCallAt = new Map<string, number>();
  const isReturning = ({ name }: NodeAddress) =>
    performance.now() - (lastCallAt.get(name) ?? -Infinity) < RETURN_WINDOW_MS;
  let cached = { version: '', ports: [] as string[] };

  /** Reads the configuration in force, which differs from the records for a quarantined app. */
  async function appPorts(): Promise<string[]> {
    const path = proxyPathsOf(config).config;
    const version = fileVersion(path);
    if (version !== cached.version)
      cached = { version, ports: publicAppPorts((await readIfExists(path)) ?? '') };
    return cached.ports;
  }

  async function publicPorts(): Promise<(number | string)[]> {
    // Without certificates, the peer's ports accept every caller.
    const listeners = config.insecure
      ? []
      : [config.listen, ...(config.metrics.enabled ? [config.metrics] : [])];
    return [
      ...listeners.flatMap(({ host, port }) => (LOCAL_ADDRESS.test(`${host}:${port}`) ? [] : [port])),
      ...(config.witness ? [] : [...PUBLIC_PORTS, ...(await appPorts())]),
    ];
  }

  async function run(signal: AbortSignal): Promise<void> {
    const stored = await openStateFile(join(config.state, 'node-addresses.json'), {
      schema: z.array(nodeAddressSchema),
      empty: [],
      loss: logStateLoss(logger, 'a former member has to be admitted to the firewall manually'),
    });
    const path = join(config.state, 'firewall-needs');
    let written = { text: '', version: '' };
    const update = async () => {
      const members = nodes();
      if (members.length === 0) return;
      const names = new Set(members.map(({ name }) => name));
      const former = stored.value().filter(({ name }) => !names.has(name));
      const lines = [
        ...[...members, ...former.filter(isReturning)].map(({ address }) => `node ${address}\n`),
        ...(await publicPorts()).map((port) => `tcp ${port}\n`),
      ];
      const text = [...new Set(lines)].toSorted().join('');
      if (text !== written.text || fileVersion(path) !== written.version) {
        await writeIfChanged(path, text);
        written = { text, version: fileVersion(path) };
      }
      const byName = new Map([...members, ...former].map(({ name, address }) => [name, { name, address }]));
      const all = [...byName.values()].slice(0, MAX_STORED_NODES);
      if (JSON.stringify(all) !== JSON.stringify(stored.value()))
        await logFailedWrite(logger, stored.set(all));
    };
    const onError = ({ message }: Error) =>
      logger.warn(`Cannot list the nodes and ports for the firewall: ${message}`);
    await poll(update, { intervalMs: POLL_INTERVAL_MS, isAligned: true, onError }, signal);
  }

  return {
    run,
    onCallFrom(node) {
      // Without certificates, a caller has no node name.
      if (!config.insecure) lastCallAt.set(node, performance.now());
    },
  };
}
