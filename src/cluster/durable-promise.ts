// A key in Consul states that an app's slave has every confirmed write. An automatic failover requires it.
import { durableOf } from '../app/durable.ts';
import { DURABLE_PREFIX } from '../app/keys.ts';
import type { AppRecord, NamedRecord } from '../app/record.ts';
import type { Kv } from '../consul/kv.ts';
import type { NodeStatus } from '../generated/covey/v1/NodeStatus.ts';
import { nodeReportOf, volumeOn } from './node-reports.ts';

export const promiseKeyOf = (app: string): string => `${DURABLE_PREFIX}${app}`;

/** The value names both nodes, so that a move or a new slave ends the promise without a write. */
export const promiseValueOf = ({ master, slave }: Pick<AppRecord, 'master' | 'slave'>): string =>
  JSON.stringify({ master, slave });

/** Whether the app has durable writes, and Consul's leader does not have the promise for its nodes. */
export async function lacksPromise(
  kv: Pick<Kv, 'get'>,
  { name, record }: NamedRecord,
  signal: AbortSignal,
): Promise<boolean> {
  if (durableOf(record) === undefined) return false;
  const entry = await kv.get(promiseKeyOf(name), { consistent: true, signal });
  return entry?.value !== promiseValueOf(record);
}

/** What the master of an app has last reported about its rounds. */
export interface ReportedRounds {
  /** `VolumeStatus.durability`. Empty if the app has no durable writes. */
  durability: string;
  writeLagMs: number;
  bytesPerDay: number;
}

export function reportedRoundsOf(
  nodes: readonly NodeStatus[],
  { master, slave, ...record }: AppRecord,
): ReportedRounds {
  const report = nodeReportOf(nodes, master);
  const volume = record.volumes
    .map((name) => volumeOn(report, name))
    .find((each) => each?.replicatedTo === slave);
  return {
    durability: durableOf(record) ? volume?.durability || (slave === null ? 'suspended' : 'starting') : '',
    writeLagMs: Number(volume?.writeLagMs ?? 0),
    bytesPerDay: Number(volume?.bytesPerDay ?? 0),
  };
}
