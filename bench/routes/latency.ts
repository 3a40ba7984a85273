import { setTimeout as pause } from 'node:timers/promises';
import { waitForResponse } from './http.ts';
import { threadCpuMsOf, waitUntilIdle } from './process.ts';
import { type BenchApp, hostOf, SELF } from './records.ts';
import { OTHERS, type Stage, UPSTREAM } from './stage.ts';

/** The pause between two changes. It is longer than any minimum interval between reloads. */
const SPACING_MS = 1_200;

/**
 * A changed app, with the host to request and the response that shows that the new route is active.
 */
interface Change {
  app: BenchApp;
  host: string;
  body: string;
}

/** The address of HAProxy, and the process that updates it from the records. */
export interface Router {
  address: string;
  pid: number;
}

export type ChangeKind = 'map' | 'caddy';

/** The cost of a series of changes. */
export interface ChangeTimes {
  /**
   * For each change, the milliseconds from the start of the write to the end of the first correct
   * response.
   */
  times: number[];
  /** For each change, the CPU time of the process in milliseconds, including its work after the response. */
  cpu: number[];
}

export async function measureChanges(
  stage: Stage,
  { address, pid }: Router,
  kind: ChangeKind,
  samples: number,
  signal: AbortSignal,
): Promise<ChangeTimes> {
  const times: number[] = [];
  const cpu: number[] = [];
  for (let index = 0; index < samples; index++) {
    await stage.check();
    const before = await threadCpuMsOf(pid);
    const { app, host, body } = kind === 'map' ? switchMaster(stage, index) : addDomain(stage, index);
    const startedAt = performance.now();
    await stage.write(app);
    await waitForResponse({ address, host }, body, { signal });
    times.push(performance.now() - startedAt);
    await pause(SPACING_MS, undefined, { signal });
    await waitUntilIdle(pid, signal);
    cpu.push((await threadCpuMsOf(pid)) - before);
  }
  return { times, cpu };
}

/**
 * Apps below this number never move. A node that is the master of no app would disappear from the
 * configuration, which causes a reload.
 */
const PINNED_APPS = 4;

/** Moves an app between the two other nodes, so that only the map changes on the measured node. */
export function switchMaster({ apps }: Pick<Stage, 'apps'>, index: number): Change {
  const app = pick(apps, index, ({ master, number }) => master !== SELF && number >= PINNED_APPS);
  app.master = app.master === OTHERS[0] ? OTHERS[1] : OTHERS[0];
  app.release++;
  return { app, host: hostOf(app), body: app.master };
}

/** Adds a domain to an app of the measured node. */
function addDomain({ apps }: Pick<Stage, 'apps'>, index: number): Change {
  const app = pick(apps, index, ({ master }) => master === SELF);
  app.release++;
  const host = `v${app.release}.${hostOf(app)}`;
  app.extraDomains = [host];
  return { app, host, body: UPSTREAM };
}

/** Picks one of the eligible apps. Consecutive indexes are spread over the list. */
function pick(apps: readonly BenchApp[], index: number, isEligible: (app: BenchApp) => boolean): BenchApp {
  const eligible = apps.filter(isEligible);
  const app = eligible[(index * 7) % eligible.length];
  if (!app) throw new Error('there is no such app');
  return app;
}
