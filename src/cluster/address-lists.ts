import { z } from 'zod';
import { CLUSTER_SETTINGS_KEY, parseKeyValue } from '../app/keys.ts';
import { addressListNameOf } from '../config/cluster-keys.ts';
import type { Kv } from '../consul/kv.ts';

/** Returns the names of the cluster's address lists. Errors: `invalid` if the settings are unreadable. */
export async function loadAddressListNames(kv: Pick<Kv, 'get'>, signal: AbortSignal): Promise<string[]> {
  const entry = await kv.get(CLUSTER_SETTINGS_KEY, { signal, consistent: true });
  if (entry === undefined) return [];
  const hint = 'Run `covey cluster config list` for the next step.';
  const settings = parseKeyValue(CLUSTER_SETTINGS_KEY, entry.value, z.record(z.string(), z.unknown()), hint);
  return Object.keys(settings).flatMap((key) => addressListNameOf(key) ?? []);
}
