import type { ConsulExposure } from '../../../consul/exposure.ts';
import type { Member } from '../../../consul/members.ts';
import { MAX_VOTERS } from '../../../consul/raft.ts';
import {
  type Check,
  combineFindings,
  defineChecks,
  errorFinding,
  type Finding,
  okFinding,
  warningFinding,
} from '../../../lib/check.ts';

/** Queries the node's Consul agent. Each call throws if the agent does not respond. */
export interface ConsulSource {
  /** The node's name in the settings. */
  node: string;
  /** The node's address in the settings. If undefined, any address in Consul is accepted. */
  address: string | undefined;
  /** Returns the leader's address, or undefined if there is no leader. */
  leader(signal: AbortSignal): Promise<string | undefined>;
  self(signal: AbortSignal): Promise<Member>;
  members(signal: AbortSignal): Promise<readonly Member[]>;
  doors(signal: AbortSignal): Promise<ConsulExposure>;
  /** Whether the peer also accepts unauthenticated callers. */
  insecure: boolean;
}

export function consulChecks(source: ConsulSource): Check[] {
  return defineChecks(
    'Run `docker start covey-consul`. If it fails, run `docker logs --tail 20 covey-consul`.',
    {
      consul: async (signal) => checkConsulLeader(await source.leader(signal)),
      'consul member': async (signal) => checkConsulIdentity(source, await source.self(signal)),
      'consul members': async (signal) => checkConsulMembers(await source.members(signal)),
      'consul servers': async (signal) => checkConsulServers(await source.members(signal)),
      'consul doors': async (signal) => checkConsulAccess(await source.doors(signal), source.insecure),
    },
  );
}

export function checkConsulLeader(leader: string | undefined): Finding {
  if (leader !== undefined) {
    const found = `the agent responds, the leader is ${leader}`;
    return { ...okFinding(found), subject: leader.replace(/:\d+$/, '') };
  }
  return errorFinding(
    'Consul has no leader, so nothing can be deployed or changed',
    'Run `docker start covey-consul` on the Consul servers until a majority is running. ' +
      'If they are permanently lost, run `covey cluster recover`. See docs/guides/lost-majority.md.',
  );
}

export function checkConsulIdentity(
  { node, address }: Pick<ConsulSource, 'node' | 'address'>,
  self: Pick<Member, 'name' | 'address'>,
): Finding {
  const fix =
    "In covey's directory, run `node/install.sh --name NAME --address IP`. " +
    'Set the same values in /etc/covey/covey.yml, then run `docker restart covey-consul covey-peer`.';
  return combineFindings([
    self.name === node
      ? okFinding(`this node is ${self.name} (${self.address})`)
      : errorFinding(`this node is named ${self.name} in Consul, but ${node} in the settings`, fix),
    address === undefined || self.address === address
      ? okFinding('')
      : errorFinding(`Consul advertises ${self.address}, but the address in the settings is ${address}`, fix),
  ]);
}

export function checkConsulMembers(members: readonly Pick<Member, 'name' | 'state'>[]): Finding {
  const present = members.filter(({ state }) => state !== 'left');
  const failed = present.filter(({ state }) => state === 'failed').map(({ name }) => name);
  if (failed.length === 0) return okFinding(`alive: ${present.map(({ name }) => name).join(', ')}`);
  return errorFinding(
    `not alive: ${failed.join(', ')}`,
    'Start the node, or run `docker start covey-consul` on it. If it is permanently lost, ' +
      `run \`covey node remove ${failed[0]}\`, or \`covey cluster recover\` if Consul has no majority. ` +
      `See docs/guides/remove-node.md.`,
  );
}

/** Checks how many servers can fail. Consul needs a majority of them. */
export function checkConsulServers(members: readonly Pick<Member, 'state' | 'server'>[]): Finding {
  const count = members.filter(({ state, server }) => server && state !== 'left').length;
  if (count > MAX_VOTERS)
    return warningFinding(
      `${count} Consul servers, which covey has not yet reduced to ${MAX_VOTERS}`,
      'covey changes one voter at a time. If this lasts, check that all nodes are up and upgraded. See docs/reference/nodes.md, "Consul voters".',
    );
  if (count === 0)
    return errorFinding('no member is a Consul server', 'Run `docker start covey-consul` on each node.');
  const hint = 'For automatic failover, add a third node. See docs/guides/witness.md.';
  if (count === 1 && members.filter(({ state }) => state !== 'left').length === 1)
    return okFinding('1 server, which is the only node');
  if (count === 1)
    return warningFinding('only 1 Consul server: if it fails, nothing can be deployed or changed', hint);
  if (count === 2)
    return warningFinding(
      'only 2 Consul servers: if one fails, changes and failovers need `covey cluster recover`',
      hint,
    );
  return okFinding(`${count} servers, of which ${Math.ceil(count / 2) - 1} can fail`);
}

/** Checks for unauthenticated access to Consul. Anyone who can write records controls all apps. */
export function checkConsulAccess({ server, api }: ConsulExposure, insecure = false): Finding {
  if (insecure) return okFinding('not checked, because `insecure` is set');
  const open = [
    ...(server ? ['anyone who can reach port 8300 of this node'] : []),
    ...(api ? ['every local user'] : []),
  ];
  if (open.length === 0) return okFinding('only nodes and holders of the Consul token can change records');
  return warningFinding(
    `${open.join(' and ')} can change all records`,
    'Run `covey cluster secure root@NODE`, with one argument for each node, on a machine with SSH access to them. ' +
      'See docs/guides/secure-consul.md, "Close an open cluster".',
  );
}
