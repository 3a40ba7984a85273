import { readdir, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { CoveyError } from '../../lib/errors.ts';
import type { CaddyApp } from '../../render/caddy.ts';
import type { HaproxyApp } from '../../render/haproxy/config.ts';
import { forwardSocket, type HoldGateState, holdId, holdSocket } from '../../render/haproxy/hold.ts';
import type { AppParts } from '../app-parts.ts';
import type { GoodParts } from '../good-parts.ts';
import type { PartOrError } from '../quarantine.ts';
import { type HaproxyConfigPart, isSwarmPart, splitHaproxyParts } from '../swarm.ts';

/**
 * Returns the name of the marker file. While it exists, Caddy diverts the requests for the app's
 * sites.
 * @param id the app's `holdId`
 */
export const divertMarkerName = (id: string): string => `aside-${id}`;

/**
 * Returns the name of the file that lets released requests continue in the site that they arrived
 * at. Without it, they are forwarded as new requests.
 */
export const stayMarkerName = (id: string): string => `stay-${id}`;

/** An app whose requests are diverted. */
export interface Diversion {
  name: string;
  /** True while its requests are held. */
  waits: boolean;
  /**
   * True if released requests are forwarded to another node, false if they continue on this one.
   */
  passes: boolean;
  /** The seconds by which its requests may be held longer than usual. */
  longer?: number;
}

/**
 * Controls which apps have their requests diverted from their containers on this node. Each such
 * app has a marker file in the socket directory. Errors: `failed` if the directory cannot be read
 * or written.
 */
export interface Diversions {
  /**
   * Diverts the requests of these apps, and lets those of all other apps continue to their sites.
   * @param changed the apps whose sites have changed since their held requests arrived
   */
  set(apps: readonly Diversion[], changed?: readonly string[]): Promise<void>;
  /**
   * Returns the `holdId` of each diverted app, including those that a previous peer process
   * diverted.
   */
  divertedIds(): Promise<ReadonlySet<string>>;
  /**
   * Removes the sockets and `stay-` files that are no longer needed. HAProxy does not remove its
   * unused sockets.
   * @param apps all apps in HAProxy's live configuration
   */
  clear(apps: readonly HaproxyApp[]): Promise<void>;
}

/** Receives the subrequests of held requests. */
export interface HeldRequests {
  /**
   * Registers a diverted request that waits to continue.
   * @param id the app's `holdId`
   * @param release called once the app is served on this node, or HAProxy has a route to it
   * @returns a function that cancels the registration
   */
  register(id: string, release: () => void): () => void;
  /** Returns since when an app's requests are held, in unix milliseconds, or undefined if they are not. */
  heldSince(id: string): number | undefined;
}

/**
 * The size of the first batch of released requests. It doubles whenever most of a batch completes
 * quickly. Hundreds of requests may be held, and an app that has just started rejects connections
 * that overflow its backlog.
 */
const INITIAL_BATCH_SIZE = 32;

/** A request that is this close to its hold timeout is released regardless of the batch size. */
const TIMEOUT_MARGIN_MS = 3_000;

/** Limits how long requests are held, and how many of them are released at once. */
export interface HeldRequestLimits {
  /**
   * Returns an app's number of in-flight requests once it is at most `limit`, or after a timeout.
   * Returns undefined if the number is unknown.
   * @param id the app's `holdId`
   */
  inFlight(id: string, limit: number): Promise<number | undefined>;
  /** The maximum time that a request is held, without `Diversion.longer`. */
  holdMs: number;
}

/** @param run the socket directory, as the peer sees it */
export function createDiversions(
  run: string,
  { inFlight, holdMs }: HeldRequestLimits,
): Diversions & HeldRequests {
  /** The apps whose requests are held, by ID. Undefined until the first `set` after the peer has started. */
  let heldApps: ReadonlyMap<string, { since: number; limitMs: number }> | undefined;
  const pending = new Map<() => void, { id: string; expiresAt: number }>();
  /** The IDs of the apps whose requests are being released. */
  const releasing = new Set<string>();
  const setHeld = (apps: readonly Diversion[]) => {
    heldApps = new Map(
      apps.map(({ name, longer = 0 }) => {
        const since = heldApps?.get(holdId(name))?.since ?? Date.now();
        return [holdId(name), { since, limitMs: holdMs + longer * 1_000 }];
      }),
    );
    for (const id of new Set([...pending.values()].map((request) => request.id))) void releaseRequests(id);
  };
  /** Releases requests in batches, oldest first. Stops if the app is held again in the meantime. */
  async function releaseRequests(id: string): Promise<void> {
    if (releasing.has(id)) return;
    releasing.add(id);
    let batchSize = INITIAL_BATCH_SIZE;
    let remaining = 0;
    while (!heldApps?.has(id)) {
      const own = [...pending].filter(([, request]) => request.id === id);
      const late = performance.now() + TIMEOUT_MARGIN_MS;
      const next = own.filter(([, { expiresAt }], at) => at < batchSize || expiresAt < late);
      for (const [release] of next) {
        pending.delete(release);
        release();
      }
      if (next.length === own.length) break;
      const limit = remaining + batchSize / 4;
      const count = await inFlight(id, limit).catch(() => undefined); // release the requests anyway
      if (count !== undefined && count <= limit) batchSize *= 2;
      remaining = count ?? 0;
    }
    releasing.delete(id);
  }
  const divertedIds = async () =>
    new Set((await readdir(run)).flatMap((name) => /^aside-([0-9a-f]+)$/.exec(name)?.[1] ?? []));
  const remove = async (files: readonly string[], pattern: RegExp, needed: readonly string[]) => {
    for (const name of files)
      if (pattern.test(name) && !needed.includes(name)) await rm(join(run, name), { force: true });
  };
  return {
    divertedIds: () => withDirectoryInError(run, divertedIds),
    set: (apps, changed = []) =>
      withDirectoryInError(run, async () => {
        const files = await readdir(run);
        const stays = changed.map((name) => stayMarkerName(holdId(name)));
        for (const stay of stays) if (files.includes(stay)) await rm(join(run, stay), { force: true });
        for (const { name, passes } of apps) {
          const [marker, stay] = [divertMarkerName(holdId(name)), join(run, stayMarkerName(holdId(name)))];
          // Create `stay-` only when the diversion starts. A site that changes later stays changed
          // for the held requests.
          if (passes) await rm(stay, { force: true });
          else if (!files.includes(marker)) await writeFile(stay, '');
          await writeFile(join(run, marker), '');
        }
        await remove(
          files,
          /^aside-[0-9a-f]+$/,
          apps.map(({ name }) => divertMarkerName(holdId(name))),
        );
        setHeld(apps.filter(({ waits }) => waits));
      }),
    register: (id, release) => {
      const limitMs = heldApps?.get(id)?.limitMs ?? holdMs;
      if (heldApps && !heldApps.has(id)) release();
      else pending.set(release, { id, expiresAt: performance.now() + limitMs });
      return () => pending.delete(release);
    },
    heldSince: (id) => heldApps?.get(id)?.since,
    clear: (apps) =>
      withDirectoryInError(run, async () => {
        const needed = apps.filter(({ waits, passesTo }) => waits !== undefined || passesTo !== undefined);
        await remove(
          await readdir(run),
          /^((hold|pass)-[0-9a-f]+-https?\.sock|stay-[0-9a-f]+)$/,
          needed.flatMap(filesOf),
        );
      }),
  };
}

/** Returns the apps whose requests are diverted. */
export const divertedApps = (parts: ReadonlyMap<string, HaproxyConfigPart>): Diversion[] =>
  splitHaproxyParts(parts)
    .apps.filter(({ isAside }) => isAside)
    .map(({ name, passesTo, longer }) => ({
      name,
      waits: passesTo === undefined,
      passes: passesTo !== undefined,
      ...(longer && { longer }),
    }));

/**
 * Marks the stored HAProxy parts as held if their apps have a marker file. A killed peer may not
 * have stored that state yet, and this must not release any request. The next apply corrects any
 * difference in HAProxy.
 */
export function withHeldState(
  stored: ReadonlyMap<string, HaproxyConfigPart>,
  divertedIds: ReadonlySet<string>,
): ReadonlyMap<string, HaproxyConfigPart> {
  const waits: HoldGateState = 'closed';
  const markHeld = (part: HaproxyConfigPart): HaproxyConfigPart =>
    isSwarmPart(part) || part.isAside || !divertedIds.has(holdId(part.name))
      ? part
      : { ...part, isAside: true, waits };
  return new Map([...stored].map(([name, part]) => [name, markHeld(part)]));
}

/** Returns the apps whose Caddy sites have changed or were removed. */
export const changedSites = (
  before: ReadonlyMap<string, CaddyApp>,
  now: ReadonlyMap<string, CaddyApp>,
): string[] => [...before.keys()].filter((name) => !isSameSite(before.get(name), now.get(name)));

/** Ignores `isAside`, which only disables the site's health checks and does not affect clients. */
function isSameSite(one: CaddyApp | undefined, other: CaddyApp | undefined): boolean {
  const comparable = (app: CaddyApp | undefined) => app && { ...app, isAside: undefined };
  return one === other || isDeepStrictEqual(comparable(one), comparable(other));
}

/**
 * Returns the diversions that remain before either proxy is updated. An app that is back on this
 * node with the site that Caddy already has is released, so that its requests do not wait for other
 * apps' sites to load.
 */
export function remainingDiversions(
  live: Pick<GoodParts, 'caddy' | 'haproxy'>,
  desired: AppParts,
): Diversion[] {
  return divertedApps(live.haproxy).filter(({ name }) => {
    const [site, route] = [desired.caddy.get(name), desired.haproxy.get(name)];
    if (site === undefined || !('value' in site) || route === undefined || !('value' in route)) return true;
    const isServedHere = route.value.waits === 'open' && !route.value.isAside;
    return !isServedHere || !isSameSite(live.caddy.get(name), site.value);
  });
}

/**
 * Returns the diversions to apply just before HAProxy is updated. They exclude apps that resume on
 * this node, and already include apps that HAProxy does not route here yet. If an app switches
 * between holding and forwarding, its requests are held until HAProxy is updated, and continue in
 * no site.
 */
export function interimDiversions(
  node: string,
  live: ReadonlyMap<string, HaproxyConfigPart>,
  desired: ReadonlyMap<string, PartOrError<HaproxyConfigPart>>,
): Diversion[] {
  const already = new Map(divertedApps(live).map((app) => [app.name, app]));
  const isRoutedHere = (last: HaproxyConfigPart | undefined) =>
    last !== undefined && !isSwarmPart(last) && (last.leadsTo ?? last.master) === node;
  const diverted = new Map<string, HaproxyConfigPart>();
  for (const [name, part] of desired) {
    const next = 'value' in part ? part.value : live.get(name);
    if (next && !isSwarmPart(next) && next.isAside) diverted.set(name, next);
  }
  return divertedApps(diverted).flatMap((app) => {
    const before = already.get(app.name);
    if (before) return { ...app, waits: before.waits || app.waits };
    return isRoutedHere(live.get(app.name)) ? [] : app;
  });
}

function filesOf({ name }: HaproxyApp): string[] {
  const id = holdId(name);
  const sockets = (['http', 'https'] as const).flatMap((scheme) => [
    holdSocket('', id, scheme),
    forwardSocket('', id, scheme),
  ]);
  return [...sockets.map((path) => basename(path)), stayMarkerName(id)];
}

async function withDirectoryInError<T>(run: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    throw new CoveyError(
      'failed',
      `Cannot update the files in ${run} that control request holding: ${String(cause)}.`,
      {
        cause,
        hint: 'Make sure that the peer can write to that directory.',
      },
    );
  }
}
