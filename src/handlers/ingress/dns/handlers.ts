import { randomUUID } from 'node:crypto';
import { DNS_STATE_PREFIX, DNS_ZONE_PREFIX } from '../../../app/keys.ts';
import type { SetDnsRequest__Output as SetDnsRequest } from '../../../generated/covey/v1/SetDnsRequest.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { isPrivateAddress } from '../../../lib/ip-addresses.ts';
import type { Logger } from '../../../lib/logger.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { pollUntil } from '../../../lib/retry.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { type CredentialDeps, loadCredentials, writeWithCredentials } from '../credentials.ts';
import type { Ingress } from '../ingress.ts';
import { areOnlyPublic } from '../serving-nodes.ts';
import type { DnsProvider } from './providers/provider.ts';
import { describeDns } from './report.ts';
import { parseZoneName, requestedZoneSettings } from './requested-zone.ts';
import { featureFixFor, ownerPrefix, planZone, readZoneRecords } from './zone-plan.ts';
import { createDnsProvider, type DnsZoneSettings, loadDnsZones, type StoredDnsZone } from './zones.ts';

/** Each zone's writer renews a lease every second. */
const MAX_ZONES = 10;
const FIRST_UPDATE_TIMEOUT_MS = 30_000;
const POLL_MS = 250;
const TEST_READS = { maxChecks: 5, intervalMs: 1_000 };
const CLEANUP_TIMEOUT_MS = 30_000;

interface SetDnsDeps extends CredentialDeps {
  ingress: Pick<Ingress, 'nodes' | 'publicAddresses' | 'assertSupported'>;
  logger: Logger;
}

/** Handles `SetDns`. Only the zone's writer changes address records. */
export function setDnsHandler(deps: SetDnsDeps): RpcHandlers['Cluster']['SetDns'] {
  return async (request, { caller, signal }) => {
    const zone = parseZoneName(request.zone);
    const all = await loadDnsZones(deps.kv, signal);
    const old = all.find((each) => each.zone === zone);
    if (request.remove && !old)
      throw new CoveyError('not-found', `The DNS zone ${zone} is not configured.`, {
        hint: 'Run `covey cluster dns show` to list the zones.',
      });
    if (!old && all.length >= MAX_ZONES)
      throw new CoveyError('refused', `covey manages at most ${MAX_ZONES} DNS zones.`, {
        hint: 'In further zones, use CNAME records that point to a managed name.',
      });
    const warnings =
      request.remove && old
        ? await removeZone(deps, old, signal)
        : await setZone(deps, request, old, caller.name, signal);
    deps.logger.info({ zone, by: caller.name }, `The DNS zone was ${request.remove ? 'removed' : 'set'}`);
    const zones = (await loadDnsZones(deps.kv, signal)).filter((each) => each.zone === zone);
    const reply = describeDns(zones, deps.ingress.nodes());
    return { ...reply, warnings: [...warnings, ...reply.warnings] };
  };
}

async function setZone(
  deps: SetDnsDeps,
  request: SetDnsRequest,
  old: StoredDnsZone | undefined,
  by: string,
  signal: AbortSignal,
): Promise<string[]> {
  const settings = requestedZoneSettings(request, old?.settings, by);
  const { zone, names } = settings;
  const previous = old && { index: old.index, secret: old.settings?.secret };
  const credentials = request.provider === '' ? undefined : request.credentials;
  const provider = createDnsProvider(
    settings,
    credentials ?? (await loadCredentials(deps, previous?.secret, signal)),
  );
  const warnings = names.length > 0 ? await checkNames(deps, provider, settings, signal) : [];
  await testWrite(provider, settings, signal);
  await writeWithCredentials(deps, { key: DNS_ZONE_PREFIX + zone, previous, settings, credentials }, signal);
  if (names.length === 0) return await releaseNames(deps, settings, Promise.resolve(provider), signal);

  const isApplied = async () =>
    (await loadDnsZones(deps.kv, signal)).some(({ state }) => state.applied === settings.version);
  if (await pollUntil(isApplied, { intervalMs: POLL_MS, timeoutMs: FIRST_UPDATE_TIMEOUT_MS }, signal))
    return warnings;
  return [
    ...warnings,
    'The settings are stored, but the records are not updated yet. Run `covey cluster dns show` later.',
  ];
}

/** Returns warnings. Errors: `refused` if the cluster must not manage one of the names. */
async function checkNames(
  { ingress }: SetDnsDeps,
  provider: DnsProvider,
  settings: DnsZoneSettings,
  signal: AbortSignal,
): Promise<string[]> {
  ingress.assertSupported();
  const records = await readZoneRecords(provider, settings, signal);
  const [blocked] = planZone(settings, records, { addresses: [], adopt: settings.adopt }).blocked;
  if (blocked)
    throw new CoveyError('refused', `Cannot manage ${blocked.name}: ${blocked.reason}.`, {
      hint:
        featureFixFor(blocked.reason) ??
        'Use `--adopt` to replace its A and AAAA records. A CNAME record must be deleted first.',
    });
  const all = ingress.publicAddresses();
  const hidden = all.filter(({ address, isDefault }) => isDefault && isPrivateAddress(address));
  // Next to a public node, these are not published.
  const hasPublicNode = [...Map.groupBy(all, ({ node }) => node).values()].some((own) =>
    areOnlyPublic(own.map(({ address }) => address)),
  );
  if (hidden.length === 0 || hasPublicNode) return [];
  const nodes = hidden.map(({ node, address }) => `${node} (${address})`).join(', ');
  const hint =
    'To choose the addresses, set `publicAddresses` in /etc/covey/covey.yml on each node, and restart its peer.';
  const live = records.sets.find(
    ({ name, values }) => settings.adopt.includes(name) && !values.every(isPrivateAddress),
  );
  if (live)
    throw new CoveyError(
      'refused',
      `The public addresses of ${live.name} would be replaced by private ones: ${nodes}.`,
      { hint },
    );
  return [`These nodes have only a private address: ${nodes}. ${hint}`];
}

/** Adds, reads and removes a TXT record, which tests the credentials and the TTL. */
async function testWrite(
  provider: DnsProvider,
  { zone, ttl }: DnsZoneSettings,
  signal: AbortSignal,
): Promise<void> {
  const record = { name: `_covey-test.${zone}`, type: 'TXT', value: randomUUID(), ttl } as const;
  await provider.change([{ ...record, action: 'add' }], signal);
  try {
    const isListed = async () =>
      Boolean((await provider.read([record], signal))[0]?.values.includes(record.value));
    if (await pollUntil(isListed, TEST_READS, signal)) return;
    throw new CoveyError(
      'failed',
      `The provider accepted a TXT record at ${record.name}, but does not list it.`,
      {
        hint: "Check the zone's name, and the output of a hook's `list` action.",
      },
    );
  } finally {
    await provider.change([{ ...record, action: 'remove' }], AbortSignal.timeout(CLEANUP_TIMEOUT_MS));
  }
}

async function removeZone(
  deps: SetDnsDeps,
  { zone, index, settings }: StoredDnsZone,
  signal: AbortSignal,
): Promise<string[]> {
  // The credentials are deleted with the settings. `releaseNames` reports a failure to read them.
  const provider =
    settings &&
    loadCredentials(deps, settings.secret, signal).then((found) => createDnsProvider(settings, found));
  await Promise.allSettled([provider]);
  const previous = { index, secret: settings?.secret };
  await writeWithCredentials(deps, { key: DNS_ZONE_PREFIX + zone, previous, settings: undefined }, signal);
  return settings && provider ? await releaseNames(deps, settings, provider, signal) : [];
}

/** Removes the cluster's claims, and leaves the address records. Returns a provider's error as a warning. */
async function releaseNames(
  { kv }: SetDnsDeps,
  { zone, owner, ttl }: DnsZoneSettings,
  opening: Promise<DnsProvider>,
  signal: AbortSignal,
): Promise<string[]> {
  await kv.remove(DNS_STATE_PREFIX + zone, undefined, signal);
  try {
    const provider = await opening;
    const { name, type, values } = (await readZoneRecords(provider, { zone, names: [] }, signal)).registry;
    const own = values.filter((value) => value.startsWith(ownerPrefix(owner)));
    if (own.length > 0)
      await provider.change(
        own.map((value) => ({ action: 'remove', name, type, value, ttl })),
        signal,
      );
    return [];
  } catch (thrown) {
    return [
      `Cannot remove this cluster's TXT records at _covey.${zone}: ${singleLine(asCoveyError(thrown).message)}`,
    ];
  }
}
