import { z } from 'zod';
import { readJson } from '../lib/json.ts';
import { MAINTENANCE_MARK } from './keys.ts';

interface Entry {
  key: string;
  value: string;
  modifyIndex: number;
}

/** The keys that put apps into maintenance, and the marker of covey's last change to them. */
export interface MaintenanceState {
  maintenance: readonly string[];
  /** The entry of `MAINTENANCE_MARK`. Absent if covey has not changed any key yet. */
  mark?: Entry | undefined;
}

const markSchema = z.object({
  /** The time of the last change, in unix milliseconds. It increases even if the clock does not. */
  at: z.number(),
  /**
   * The apps whose newer state Consul had lost. An app is listed until a user changes its state.
   */
  kept: z.array(z.string()),
});

/** An unreadable marker is treated as missing, so it is written again. */
const parseMark = ({ mark }: Pick<MaintenanceState, 'mark'>) =>
  (mark && readJson(mark.value, markSchema)) ?? { at: 0, kept: [] };

export const restoredMaintenanceApps = (state: Pick<MaintenanceState, 'mark'>): readonly string[] =>
  parseMark(state).kept;

export const maintenanceStateOf = (entries: readonly Entry[]): MaintenanceState => ({
  maintenance: entries.flatMap(({ key }) => (key === MAINTENANCE_MARK ? [] : [key])),
  mark: entries.find(({ key }) => key === MAINTENANCE_MARK),
});

/**
 * Whether Consul has lost a change that this node has seen. Manual edits do not update the marker,
 * so they are not detected.
 */
export const hasLostMaintenanceChange = (
  inConsul: MaintenanceState,
  cached: MaintenanceState | undefined,
): cached is MaintenanceState => cached !== undefined && parseMark(inConsul).at < parseMark(cached).at;

/** Returns the marker's value after an app has entered or left maintenance. */
export function maintenanceMarkAfterChange(mark: Entry | undefined, app: string, now: number): string {
  const { at, kept } = parseMark({ mark });
  return JSON.stringify({ at: Math.max(now, at + 1), kept: kept.filter((each) => each !== app) });
}

/**
 * Returns the marker's value after the state of these apps has been written back to Consul.
 * @param base this node's state if everything was written back, otherwise Consul's previous state
 */
export function maintenanceMarkAfterRestore(base: MaintenanceState, apps: readonly string[]): string {
  const { at, kept } = parseMark(base);
  return JSON.stringify({ at, kept: [...new Set([...kept, ...apps])] });
}
