import { FLOATING_IP_KEY } from '../../../app/keys.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { Kv } from '../../../consul/kv.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { canonicalAddress } from '../../../lib/ip-addresses.ts';
import { pollUntil } from '../../../lib/retry.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { type CredentialDeps, writeWithCredentials } from '../credentials.ts';
import { runHook } from '../hook.ts';
import type { Ingress } from '../ingress.ts';
import type { FloatingIpNode } from './holder.ts';
import type { HostNetwork } from './network.ts';
import { describeFloatingIp, floatingIpHolder } from './report.ts';
import {
  type FloatingIpSettings,
  parseFloatingIp,
  requestedFloatingIp,
  type StoredFloatingIp,
} from './settings.ts';

const ASSIGNMENT_TIMEOUT_MS = 30_000;
const POLL_MS = 250;

interface SetFloatingIpDeps extends CredentialDeps, Pick<ClusterContext, 'node' | 'members' | 'logger'> {
  network: HostNetwork;
  ingress: Pick<Ingress, 'assertSupported'>;
  nodesFor(settings: FloatingIpSettings): FloatingIpNode[];
}

export async function loadFloatingIp(
  kv: Pick<Kv, 'get'>,
  signal: AbortSignal,
): Promise<StoredFloatingIp | undefined> {
  const entry = await kv.get(FLOATING_IP_KEY, { consistent: true, signal });
  return entry && parseFloatingIp(entry);
}

/** Handles `SetFloatingIp`. It tests the settings on this node, stores them and waits for a holder. */
export function setFloatingIpHandler(deps: SetFloatingIpDeps): RpcHandlers['Cluster']['SetFloatingIp'] {
  const { node, kv, logger, nodesFor } = deps;
  return async (request, { caller, signal }) => {
    const { credentials } = request;
    const settings = request.remove ? undefined : requestedFloatingIp(request, caller.name);
    const old = await loadFloatingIp(kv, signal);
    if (settings) {
      deps.ingress.assertSupported();
      await assertUnused(deps, settings, old?.settings?.addresses ?? [], signal);
      for (const address of settings.hook ? settings.addresses : [])
        await runHook(settings.hook, ['check', address, node], credentials, signal);
    } else if (old === undefined) return {};
    const previous = old && { index: old.index, secret: old.settings?.secret };
    await writeWithCredentials(deps, { key: FLOATING_IP_KEY, previous, settings, credentials }, signal);
    logger.info(
      { addresses: settings?.addresses, by: caller.name },
      `The floating IP was ${settings ? 'set' : 'removed'}`,
    );
    if (settings === undefined) return {};

    const isAssigned = () => Boolean(floatingIpHolder(nodesFor(settings)));
    await pollUntil(isAssigned, { intervalMs: POLL_MS, timeoutMs: ASSIGNMENT_TIMEOUT_MS }, signal);
    const reply = describeFloatingIp(await loadFloatingIp(kv, signal), nodesFor(settings));
    if ((await deps.members()).filter(({ state }) => state !== 'left').length >= 3) return reply;
    const warning =
      'The floating IP needs a Consul majority. With fewer than three nodes, it is lost if any node fails. Add a node or a witness.';
    return { ...reply, warnings: [...(reply.warnings ?? []), warning] };
  };
}

/** @param current the addresses for which the present holder responds */
async function assertUnused(
  { members, network }: SetFloatingIpDeps,
  settings: FloatingIpSettings,
  current: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const hint = 'Choose an address that no machine uses.';
  const owner = (await members()).find(
    ({ address, state }) => state !== 'left' && settings.addresses.includes(canonicalAddress(address)),
  );
  if (owner) throw new CoveyError('refused', `${owner.address} is the address of ${owner.name}.`, { hint });
  // A cloud network may respond to ARP for every address.
  for (const binding of await network.bindings(settings, signal))
    if (
      settings.hook === '' &&
      !current.includes(binding.address) &&
      (await network.isInUse(binding, signal))
    )
      throw new CoveyError('refused', `Another machine on the network uses ${binding.address}.`, { hint });
}
