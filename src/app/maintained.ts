import { z } from 'zod';
import { readJson } from '../lib/json.ts';
import { MAINTENANCE_MARK } from './keys.ts';

interface Entry {
  key: string;
  value: string;
  modifyIndex: number;
}

/** The keys that put apps into maintenance, and what covey has noted of their last change. */
export interface Maintained {
  maintenance: readonly string[];
  /** The entry of `MAINTENANCE_MARK`. Absent: covey has changed none yet. */
  mark?: Entry | undefined;
}

const markSchema = z.object({
  /** Unix milliseconds, or a little more: each change has a later one, whatever the clock says. */
  at: z.number(),
  /** Apps whose newer state Consul had forgotten, until somebody changes it. */
  kept: z.array(z.string()),
});

/** What nobody can read is as old as none: it is written anew. */
const read = ({ mark }: Pick<Maintained, 'mark'>) =>
  (mark && readJson(mark.value, markSchema)) ?? { at: 0, kept: [] };

export const keptIn = (said: Pick<Maintained, 'mark'>): readonly string[] => read(said).kept;

export const maintainedOf = (entries: readonly Entry[]): Maintained => ({
  maintenance: entries.flatMap(({ key }) => (key === MAINTENANCE_MARK ? [] : [key])),
  mark: entries.find(({ key }) => key === MAINTENANCE_MARK),
});

/**
 * Whether Consul has forgotten a change that this node knows of. What is done by hand has no mark.
 */
export const isForgotten = (said: Maintained, known: Maintained | undefined): known is Maintained =>
  known !== undefined && read(said).at < read(known).at;

/** The mark's value once an app has been put into maintenance, or taken out of it. */
export function markOfChange(mark: Entry | undefined, app: string, now: number): string {
  const { at, kept } = read({ mark });
  return JSON.stringify({ at: Math.max(now, at + 1), kept: kept.filter((each) => each !== app) });
}

/**
 * The same once the state of these apps is written back.
 * @param of what Consul knows from then on: all that this node does, or no more than before
 */
export function markOfReturn(of: Maintained, apps: readonly string[]): string {
  const { at, kept } = read(of);
  return JSON.stringify({ at, kept: [...new Set([...kept, ...apps])] });
}
