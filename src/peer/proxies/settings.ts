import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { LiveSettings } from '../../config/live-settings.ts';
import type { Config } from '../../config/schema.ts';
import { readConsulToken } from '../../consul/client.ts';
import type { Applier } from '../../proxy/applier.ts';
import { proxyPathsOf } from '../../proxy/paths.ts';
import type { CaddySettings } from '../../render/caddy.ts';
import {
  type HaproxySettings,
  haproxyDefaults,
  type ProxyNodeSecret,
} from '../../render/haproxy/settings.ts';

/** Returns Caddy's settings for this node's configuration. */
export function caddySettingsOf(config: Config): CaddySettings {
  return {
    internalCa: config.certificates === 'internal',
    acme: config.acme,
    paths: proxyPathsOf(config).caddy,
    proxyNetworks: config.proxyNetworks,
  };
}

/** Passes the cluster's settings to the applier, and calls `reapply` after each change. */
export function followLiveSettings(
  { acme, edge, addressLists, blocks }: Pick<LiveSettings, 'acme' | 'edge' | 'addressLists' | 'blocks'>,
  applier: Pick<Applier, 'reconfigure'>,
  reapply: () => void,
): void {
  const update = (): void => {
    const { trusted, proxyProtocol } = edge.get();
    applier.reconfigure({
      acme: acme.get(),
      trusted,
      proxyProtocol,
      addressLists: addressLists.get(),
      blocks: blocks.get(),
    });
    reapply();
  };
  acme.subscribe(update);
  edge.subscribe(update);
  addressLists.subscribe(update);
  blocks.subscribe(update);
}

/** This file exists if the kernel supports IPv6, whatever addresses the host has. */
const IPV6_PROC_FILE = '/proc/net/if_inet6';

/**
 * Returns the secret by which the nodes' proxies authenticate each other. It is derived from the
 * Consul token (see `node/consul.sh`). A node requires the secret once Consul rejects anonymous
 * access, because all other nodes send it by then.
 */
function nodeSecretOf({ consul }: Pick<Config, 'consul'>): ProxyNodeSecret | undefined {
  let token: string | undefined;
  try {
    token = readConsulToken(consul);
  } catch {
    return undefined; // Every call to Consul reports this error, and clients must still be served.
  }
  if (token === undefined) return undefined;
  const secret = createHash('sha256').update(`${token} between proxies`).digest('hex');
  return { secret, isRequired: existsSync(join(dirname(consul.tokenFile), 'closed')) };
}

/**
 * Returns HAProxy's settings for this node's configuration.
 * @param ipv6 whether the host supports IPv6. The peer and HAProxy both use the host's network.
 */
export function haproxySettingsOf(config: Config, ipv6 = existsSync(IPV6_PROC_FILE)): HaproxySettings {
  const { hold, queue } = config.cutover;
  const { linger, processes, trusted, proxyProtocol } = config.edge;
  // A node with holding turned off never takes part in a hold, so this value is unused.
  const seconds = hold === 0 ? haproxyDefaults.hold.seconds : Math.ceil(hold / 1_000);
  return {
    ...haproxyDefaults,
    ipv6,
    trusted,
    proxyProtocol,
    proof: nodeSecretOf(config),
    linger: { time: `${Math.ceil(linger / 1_000)}s`, processes },
    paths: proxyPathsOf(config).haproxy,
    hold: { seconds, queue },
  };
}
