// The texts about failover that both the CLI and the web UI show. `web/french` translates them.

/** Explains each value of `FailoverSettings.suspension`. */
export const FAILOVER_SUSPENSION_TEXTS: Readonly<Record<string, string>> = {
  'small-cluster':
    'Failover becomes automatic when the cluster has three nodes, of which one can be a witness.',
  'slave-declined': 'Failover becomes automatic when you give the app a replica.',
  'replication-off': 'Failover cannot be automatic while a volume has the label `covey.replicate: "off"`.',
  importing: 'Failover becomes automatic when the import has finished.',
};

export const FAILOVER_STOP_TEXT =
  'With automatic failover, the app pauses while its master reaches neither its replica nor a majority of the nodes.';

export const DURABLE_LIMITS_TEXT =
  'Durable writes do not cover background jobs, WebSockets, TCP ports, data in memory, or writes after the start of a response.';

/** Returns the word for a node's role in an app. Records and the API call the replica `slave`. */
export const nodeRoleText = (role: string): string => (role === 'slave' ? 'replica' : role);
