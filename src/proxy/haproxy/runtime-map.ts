import { basename } from 'node:path';
import { CoveyError } from '../../lib/errors.ts';
import { writeIfChanged } from '../../lib/files.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { AWAY_BACKEND_PREFIX } from '../../render/haproxy/domains.ts';
import { awaitBoth } from '../await-both.ts';
import type { HaproxyCommand } from './runtime.ts';

/** Neither a key nor a value contains white space. */
export type MapEntries = ReadonlyMap<string, string>;

/** Controls a map of HAProxy, both the file that HAProxy starts with and its copy in memory. */
export interface RuntimeMap {
  /** Writes only the file, for the next start or reload. */
  write(entries: MapEntries): Promise<void>;
  /** Updates the file and the live map. Affects no connection. */
  put(entries: MapEntries, signal: AbortSignal): Promise<void>;
  /**
   * Like `put` for the domain map, but only for the hosts whose backends exist in the running
   * configuration. The others need a reload.
   */
  putReachable(entries: MapEntries, signal: AbortSignal): Promise<void>;
}

/** Keeps each line well below HAProxy's buffer size of 16 KiB. */
const COMMANDS_PER_LINE = 50;

export function createRuntimeMap(path: string, runtime: HaproxyCommand): RuntimeMap {
  const write = async (entries: MapEntries): Promise<void> => {
    let text = '';
    for (const [key, value] of entries) text += `${key} ${value}\n`;
    await writeIfChanged(path, text);
  };
  const show = async (signal: AbortSignal) => parseShownMap(await runtime(`show map ${path}`, signal));
  const change = async (live: MapEntries, entries: MapEntries, signal: AbortSignal): Promise<void> => {
    const sendCommands = async () => {
      for (const line of lines(mapCommands(path, live, entries))) {
        const response = await runtime(line, signal);
        if (response !== '')
          throw new CoveyError(
            'failed',
            joinSentences([`HAProxy rejected an update of ${basename(path)}: ${response}`]),
          );
      }
    };
    // Run both at once, so that routing does not wait for the disk. The file is written even if
    // HAProxy stops responding midway, so that it restarts with the complete map.
    await awaitBoth(write(entries), sendCommands());
  };
  return {
    write,
    put: async (entries, signal) => change(await show(signal), entries, signal),
    putReachable: async (entries, signal) => {
      const live = await show(signal);
      const backends = new Set((await runtime('show backend', signal)).split('\n'));
      await change(live, reachable(entries, live, backends), signal);
    },
  };
}

/**
 * Limits the desired map to these backends. HAProxy responds with 503 if a host's backend is
 * missing, so such an entry keeps its live value, or is omitted if it is new.
 */
function reachable(
  desired: MapEntries,
  live: MapEntries,
  backends: ReadonlySet<string>,
): Map<string, string> {
  const entries = new Map<string, string>();
  for (const [host, to] of desired) {
    const backend = to.startsWith(AWAY_BACKEND_PREFIX) ? to.slice(AWAY_BACKEND_PREFIX.length) : to;
    const hasBackends = ['http', 'https'].every((scheme) => backends.has(`${backend}-${scheme}`));
    const target = hasBackends ? to : live.get(host);
    if (target !== undefined) entries.set(host, target);
  }
  return entries;
}

/**
 * Returns the runtime commands that turn the live map into the desired one. A changed entry uses
 * `set map`, so that it is never missing.
 */
export function mapCommands(path: string, live: MapEntries, desired: MapEntries): string[] {
  const commands: string[] = [];
  for (const [key, value] of desired) {
    if (!live.has(key)) commands.push(`add map ${path} ${key} ${value}`);
    else if (live.get(key) !== value) commands.push(`set map ${path} ${key} ${value}`);
  }
  for (const key of live.keys()) if (!desired.has(key)) commands.push(`del map ${path} ${key}`);
  return commands;
}

/** Parses the output of `show map`, which has one `<pointer> <key> <value>` per line. */
export function parseShownMap(response: string): Map<string, string> {
  const entries = new Map<string, string>();
  for (const [, key = '', value = ''] of response.matchAll(/^ *\S+ +(\S+) +(\S+)/gm)) entries.set(key, value);
  return entries;
}

function lines(commands: string[]): string[] {
  const out: string[] = [];
  for (let i = 0; i < commands.length; i += COMMANDS_PER_LINE) {
    out.push(commands.slice(i, i + COMMANDS_PER_LINE).join('; '));
  }
  return out;
}
