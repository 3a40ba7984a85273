// The peer's side of the host's watchdog (node/watchdog). The two share these files, in memory. All times
// are milliseconds since boot.
//
//   deadlines        by the peer: one line `PROJECT FREEZE_AT KILL_AT` for each app, and `+PROJECT VALID_AT`
//                    if `renewed` may postpone these times.
//   renewed          by the renewal thread: `SINCE AT`, between which it has kept the lease valid
//   alive            by the watchdog: when it last applied the deadlines
//   frozen.ID        by the watchdog, or the peer in its place: the container is frozen for the lease
//   suspended.ID     by the watchdog: the container's threads also have a pending SIGSTOP
//   killed.PROJECT   by the watchdog: when it will have killed the app's containers
//   apps             by the peer: the projects of this node's apps, which the watchdog may kill for memory
//   oom.ID           by the watchdog: it has killed a process of the container for memory
//   docker           by node/lifecycle: `stopped`, `shutdown` or `crashed`, until Docker has started again
//   peer             by the peer, every second: the time. The watchdog kills a peer that stops writing it.
//   starting         by the peer: it has just started, so the next peer can tell that it crashed early
//
// The calls are synchronous, because a hanging disk can block all of Node's I/O threads.

import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectOf } from '../app/identity.ts';
import type { Clock } from '../lib/clock.ts';
import { asCoveyError } from '../lib/errors.ts';
import { ignoreMissing } from '../lib/files.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';

/** The watchdog reports four times a second, or once a second if it has no deadlines. */
const MAX_REPORT_AGE_MS = 2_000;

export interface AppDeadline {
  app: string;
  freezeAt: number;
  killAt: number;
  /** The renewal from which these times count, if those of the renewal thread may postpone them. */
  validAt?: number;
}

/** None of the methods throws. */
export interface Watchdog {
  /** Replaces all deadlines. */
  setDeadlines(deadlines: readonly AppDeadline[]): void;
  /** Returns when the watchdog last applied the deadlines, or undefined if it is not working. */
  appliedAt(): number | undefined;
  /** Returns those of the apps that the watchdog has killed since the last call, and when. */
  takeKilled(apps: readonly string[]): { app: string; at: number }[];
  /** Returns the last renewal of the renewal thread, and the keeper's renewal that it has continued. */
  threadRenewal(): { since: number; at: number } | undefined;
}

export interface HostWatchdog extends Watchdog {
  hasFrozen(containerId: string): boolean;
  frozenContainers(): string[];
  /** Changes the result of `hasFrozen`. A watchdog that works again thaws the marked containers in time. */
  markFrozen(containerId: string, isFrozen: boolean): void;
  /** Returns why Docker is not running, if systemd has reported that. */
  dockerState(): 'stopped' | 'crashed' | undefined;
  setApps(projects: readonly string[]): void;
  /** Returns the containers in which the watchdog has killed a process for memory since the last call. */
  takeMemoryKills(): string[];
  /** Shows that the peer's event loop runs. */
  heartbeat(): void;
  isStarting(): boolean;
  setStarting(isStarting: boolean): void;
}

/** Returns the file in which the renewal thread reports its renewals. */
export const threadRenewalFile = (run: string): string => join(run, 'watchdog', 'renewed');

/** @param run the node's directory for sockets */
export function openWatchdog(run: string, time: Clock, logger: Pick<Logger, 'error'>): HostWatchdog {
  const directory = join(run, 'watchdog');
  const errors = createLogFilter();
  let written: string | undefined;
  let isOutdated = false;

  /** Logs a failure and returns undefined, because the lease must work without the watchdog. */
  function attempt<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (thrown) {
      const { message } = asCoveyError(thrown);
      if (errors.isNew(message)) logger.error(`Cannot exchange files with the watchdog: ${message}`);
      return undefined;
    }
  }

  function ifPresent<T>(work: () => T): T | undefined {
    return attempt(() => {
      try {
        return work();
      } catch (thrown) {
        return ignoreMissing(thrown);
      }
    });
  }

  const read = (name: string) => ifPresent(() => readFileSync(join(directory, name), 'utf8').trim());
  const remove = (name: string) => attempt(() => rmSync(join(directory, name), { force: true }));
  const write = (name: string, text: string) =>
    attempt(() => {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      writeFileSync(join(directory, `${name}.new`), text);
      renameSync(join(directory, `${name}.new`), join(directory, name));
      return true;
    }) ?? false;
  const filesLike = (pattern: RegExp) =>
    (ifPresent(() => readdirSync(directory)) ?? []).filter((name) => pattern.test(name));
  const killedFiles = () => filesLike(/^killed\.[a-z0-9]+$/);

  return {
    setDeadlines(deadlines) {
      const text = deadlines.map(formatDeadline).join('');
      if (text === written) return;
      // `takeKilled` has ignored these reports, and a new app may have the name of a killed one.
      if (written === '') for (const name of killedFiles()) remove(name);
      isOutdated = !write('deadlines', text);
      written = isOutdated ? undefined : text;
      // The old deadlines would freeze apps whose lease is valid.
      if (isOutdated) remove('deadlines');
    },
    appliedAt() {
      const at = Number(read('alive'));
      return !isOutdated && Math.abs(time.now() - at) <= MAX_REPORT_AGE_MS ? at : undefined;
    },
    takeKilled(apps) {
      if (written === '') return [];
      return killedFiles().flatMap((name) => {
        const at = Number(read(name));
        if (at > time.now()) return [];
        remove(name);
        return apps.filter((app) => name === `killed.${projectOf(app)}`).map((app) => ({ app, at }));
      });
    },
    threadRenewal() {
      const [, since, at] = /^(\d+) (\d+)$/.exec(read('renewed') ?? '') ?? [];
      return at === undefined ? undefined : { since: Number(since), at: Number(at) };
    },
    hasFrozen: (id) => existsSync(join(directory, `frozen.${id}`)),
    frozenContainers: () => filesLike(/^frozen\.[0-9a-f]{64}$/).map((name) => name.slice('frozen.'.length)),
    markFrozen: (id, isFrozen) => void (isFrozen ? write(`frozen.${id}`, '') : remove(`frozen.${id}`)),
    dockerState() {
      const state = read('docker');
      return state === 'stopped' || state === 'crashed' ? state : undefined;
    },
    setApps(projects) {
      const text = projects.join('\n');
      if (read('apps') !== text) write('apps', text);
    },
    takeMemoryKills: () =>
      filesLike(/^oom\.[0-9a-f]{64}$/).map((name) => {
        remove(name);
        return name.slice('oom.'.length);
      }),
    heartbeat: () => void write('peer', `${Math.floor(time.now())}`),
    isStarting: () => read('starting') !== undefined,
    setStarting: (isStarting) => void (isStarting ? write('starting', '') : remove('starting')),
  };
}

function formatDeadline({ app, freezeAt, killAt, validAt }: AppDeadline): string {
  const format = (at: number) => Math.max(0, Math.floor(at));
  const line = `${projectOf(app)} ${format(freezeAt)} ${format(killAt)}\n`;
  return validAt === undefined ? line : `${line}+${projectOf(app)} ${format(validAt)}\n`;
}
