import { readdir, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { CoveyError } from '../../lib/errors.ts';
import type { CaddyApp } from '../../render/caddy.ts';
import type { HaproxyApp } from '../../render/haproxy/config.ts';
import { holdId, holdSocket, passSocket, type Waits } from '../../render/haproxy/hold.ts';
import type { AppParts } from '../app-parts.ts';
import type { GoodParts } from '../good-parts.ts';
import { orLast, type Part } from '../settle.ts';
import { type HaproxyPart, isSwarm, splitParts } from '../swarm.ts';

/**
 * Name of the file by which Caddy leads requests for an app's sites aside, as long as it is there.
 * @param id `holdId` of the app
 */
export const asideName = (id: string): string => `aside-${id}`;

/**
 * Name of the file by which Caddy has those that have waited go on in the site to which they came.
 * Without it they come anew.
 */
export const stayName = (id: string): string => `stay-${id}`;

/** An app whose requests are led aside. */
export interface Aside {
  name: string;
  /** None may go on yet. */
  waits: boolean;
  /** Those that may go on to another node; else here. */
  passes: boolean;
}

/**
 * Whose requests are led aside on this node, and do not reach the app's containers: a file of each
 * in the folder of the sockets. Errors: `failed` where the folder cannot be read or written.
 */
export interface Asides {
  /**
   * From now on requests for these apps are led aside, and those for all others go on to their
   * sites.
   * @param changed apps whose sites are no longer those to which the ones who wait came
   */
  set(apps: readonly Aside[], changed?: readonly string[]): Promise<void>;
  /** The `holdId` of each app that is led aside now, be it by a peer before this one. */
  led(): Promise<ReadonlySet<string>>;
  /** HAProxy has these apps now and no others: it leaves in the folder what it no longer has. */
  clear(apps: readonly HaproxyApp[]): Promise<void>;
}

/** What is asked for those that wait. */
export interface Questions {
  /**
   * Asks for a request that was led aside whether it may go on.
   * @param id `holdId` of the app
   * @param answer is called once it may: its app is answered here, or HAProxy has the way to it
   * @returns withdraws the question
   */
  ask(id: string, answer: () => void): () => void;
}

/**
 * So many of an app's requests go on together at first, and twice as many each time that most were
 * answered soon. Those that have waited may be hundreds, and an app that has just come up turns
 * away what its queue of connections has no room for.
 */
const TOGETHER = 32;

/** In milliseconds: who would have to wait no longer than this goes on at once. */
const LEFT = 3_000;

/** Limits how long requests are held, and how many of them are released at once. */
export interface HeldRequestLimits {
  /**
   * How many requests an app has under way, once these are no more than `limit`, or after a while;
   * undefined: nobody tells.
   * @param id `holdId` of the app
   */
  underWay(id: string, limit: number): Promise<number | undefined>;
  /** How long requests wait at most, in milliseconds. */
  hold: number;
}

/** @param run the folder of the sockets, as the peer sees it */
export function asidesIn(run: string, { underWay, hold }: HeldRequestLimits): Asides & Questions {
  /**
   * By their ids, for whom requests wait. Undefined: this peer has just started, and does not know.
   */
  let waiting: ReadonlySet<string> | undefined;
  const asked = new Map<() => void, { id: string; since: number }>();
  /** Apps whose requests go on just now. */
  const going = new Set<string>();
  const answer = (now: ReadonlySet<string>) => {
    waiting = now;
    for (const id of new Set([...asked.values()].map((question) => question.id))) void letGo(id);
  };
  /** The first who came go first. They wait on where the app is stopped again meanwhile. */
  async function letGo(id: string): Promise<void> {
    if (going.has(id)) return;
    going.add(id);
    let together = TOGETHER;
    let left = 0;
    while (!waiting?.has(id)) {
      const own = [...asked].filter(([, question]) => question.id === id);
      const late = performance.now() - hold + LEFT;
      const next = own.filter(([, { since }], at) => at < together || since < late);
      for (const [tell] of next) {
        asked.delete(tell);
        tell();
      }
      if (next.length === own.length) break;
      const limit = left + together / 4;
      const count = await underWay(id, limit).catch(() => undefined); // those who wait go on all the same
      if (count !== undefined && count <= limit) together *= 2;
      left = count ?? 0;
    }
    going.delete(id);
  }
  const led = async () =>
    new Set((await readdir(run)).flatMap((name) => /^aside-([0-9a-f]+)$/.exec(name)?.[1] ?? []));
  const remove = async (there: readonly string[], pattern: RegExp, kept: readonly string[]) => {
    for (const name of there)
      if (pattern.test(name) && !kept.includes(name)) await rm(join(run, name), { force: true });
  };
  return {
    led: () => inFolder(run, led),
    set: (apps, changed = []) =>
      inFolder(run, async () => {
        const there = await readdir(run);
        const stays = changed.map((name) => stayName(holdId(name)));
        for (const stay of stays) if (there.includes(stay)) await rm(join(run, stay), { force: true });
        for (const { name, passes } of apps) {
          const [aside, stay] = [asideName(holdId(name)), join(run, stayName(holdId(name)))];
          // Before anybody waits: what has changed later stays changed for those who do.
          if (passes) await rm(stay, { force: true });
          else if (!there.includes(aside)) await writeFile(stay, '');
          await writeFile(join(run, aside), '');
        }
        await remove(
          there,
          /^aside-[0-9a-f]+$/,
          apps.map(({ name }) => asideName(holdId(name))),
        );
        answer(new Set(apps.flatMap(({ name, waits }) => (waits ? [holdId(name)] : []))));
      }),
    ask: (id, tell) => {
      if (waiting && !waiting.has(id)) tell();
      else asked.set(tell, { id, since: performance.now() });
      return () => asked.delete(tell);
    },
    clear: (apps) =>
      inFolder(run, async () => {
        const kept = apps.filter(({ waits, passesTo }) => waits !== undefined || passesTo !== undefined);
        await remove(
          await readdir(run),
          /^((hold|pass)-[0-9a-f]+-https?\.sock|stay-[0-9a-f]+)$/,
          kept.flatMap(filesOf),
        );
      }),
  };
}

/** The apps whose requests are led aside. */
export const asideIn = (parts: ReadonlyMap<string, HaproxyPart>): Aside[] =>
  splitParts(parts)
    .apps.filter(({ isAside }) => isAside)
    .map(({ name, passesTo }) => ({ name, waits: passesTo === undefined, passes: passesTo !== undefined }));

/**
 * What HAProxy has live, by what was kept of it and by the apps that are `led` aside: a peer that
 * was killed may not have kept that yet, and nobody who waits is to go on for it. What is wrong of
 * that HAProxy is told right after.
 */
export function withLed(
  kept: ReadonlyMap<string, HaproxyPart>,
  led: ReadonlySet<string>,
): ReadonlyMap<string, HaproxyPart> {
  const waits: Waits = 'closed';
  const withWaits = (part: HaproxyPart): HaproxyPart =>
    isSwarm(part) || part.isAside || !led.has(holdId(part.name)) ? part : { ...part, isAside: true, waits };
  return new Map([...kept].map(([name, part]) => [name, withWaits(part)]));
}

/** Apps whose sites Caddy has otherwise now. */
export const changedSites = (
  before: ReadonlyMap<string, CaddyApp>,
  now: ReadonlyMap<string, CaddyApp>,
): string[] => [...before.keys()].filter((name) => !isSameSite(before.get(name), now.get(name)));

/** Whether a site looks by itself if its app is up is none of its visitors' business. */
function isSameSite(one: CaddyApp | undefined, other: CaddyApp | undefined): boolean {
  const shown = (app: CaddyApp | undefined) => app && { ...app, isAside: undefined };
  return one === other || isDeepStrictEqual(shown(one), shown(other));
}

/**
 * The same before either proxy has what is wanted: all but the apps that are answered here by the
 * very site that Caddy has. Who waits for these waits for no load of other apps' sites.
 */
export function stillAside(live: Pick<GoodParts, 'caddy' | 'haproxy'>, wanted: AppParts): Aside[] {
  return asideIn(live.haproxy).filter(({ name }) => {
    const [site, route] = [wanted.caddy.get(name), wanted.haproxy.get(name)];
    if (site === undefined || !('value' in site) || route === undefined || !('value' in route)) return true;
    const isAnswered = route.value.waits === 'open' && !route.value.isAside;
    return !isAnswered || !isSameSite(live.caddy.get(name), site.value);
  });
}

/**
 * The same before HAProxy on the node has what is wanted: none whose requests may go on here, and
 * already those that nobody is led to here yet. Where requests are to be passed on that have
 * waited, or to wait where they were passed on, they wait until it has that, and go on in no site.
 */
export function asideBefore(
  node: string,
  live: ReadonlyMap<string, HaproxyPart>,
  wanted: ReadonlyMap<string, Part<HaproxyPart>>,
): Aside[] {
  const already = new Map(asideIn(live).map((app) => [app.name, app]));
  const led = new Set(
    splitParts(live)
      .apps.filter(({ leadsTo, master }) => (leadsTo ?? master) === node)
      .map(({ name }) => name),
  );
  return asideIn(orLast(wanted, live)).flatMap((app) => {
    const before = already.get(app.name);
    if (before) return { ...app, waits: before.waits || app.waits };
    return led.has(app.name) ? [] : app;
  });
}

function filesOf({ name }: HaproxyApp): string[] {
  const id = holdId(name);
  const sockets = (['http', 'https'] as const).flatMap((scheme) => [
    holdSocket('', id, scheme),
    passSocket('', id, scheme),
  ]);
  return [...sockets.map((path) => basename(path)), stayName(id)];
}

async function inFolder<T>(run: string, work: () => Promise<T>): Promise<T> {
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
