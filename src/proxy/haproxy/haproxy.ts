import { createHash, randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { hasCode, readIfExists, writeIfChanged } from '../../lib/files.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { pollUntil, retry } from '../../lib/retry.ts';
import { blockMapPathOf } from '../../render/haproxy/port-blocks.ts';
import { retainedServerState } from '../../render/haproxy/state.ts';
import type { ProxyExec } from '../exec.ts';
import { createReloadThrottle, type ReloadThrottle } from '../reload-throttle.ts';
import type { HaproxyCommand } from './runtime.ts';
import { createRuntimeMap, type MapEntries } from './runtime-map.ts';

/** Controls the node's HAProxy through its files, its runtime API and its master process. */
export interface HaproxyControl {
  /**
   * @throws CoveyError `invalid` with HAProxy's error message if HAProxy rejects the configuration
   */
  validate(config: string, signal: AbortSignal): Promise<void>;
  /**
   * Applies a configuration and its maps of domains and blocks. A changed map goes through the runtime API and
   * affects no connection. A changed configuration causes one hitless reload. Reloads start at
   * least a second apart, and while one is pending, the map entries whose backends exist are
   * applied. The files match what is running. If HAProxy is down, they contain the desired state
   * for its next start.
   * @param outdated aborts the wait for a reload when a newer configuration exists. Default:
   * `signal`
   * @throws CoveyError `unavailable` if HAProxy does not respond (apply again once it runs);
   * `invalid` if the reload fails, for example on a port in use (the old configuration stays live
   * and on disk); `cancelled` if the call became outdated
   */
  apply(
    desired: { config: string; map: MapEntries; blocks?: MapEntries },
    signal: AbortSignal,
    outdated?: AbortSignal,
  ): Promise<void>;
}

export interface HaproxyPaths {
  config: string;
  map: string;
  serverState: string;
}

/**
 * The minimum time between the starts of two reloads. Each reload leaves an old process running.
 */
const RELOAD_INTERVAL_MS = 1_000;

/**
 * The number of valid configurations to cache. It covers the running one and the likely next ones.
 */
const VALIDATION_CACHE_SIZE = 4;

/** How long the new worker may need to start after a reload. */
const RELOAD_TIMEOUT_MS = 15_000;

/** How long the master's socket may be closed while the master restarts itself. */
const MASTER_RESTART_MS = 3_000;

export function createHaproxy(options: {
  paths: HaproxyPaths;
  exec: ProxyExec;
  runtime: HaproxyCommand;
  master: HaproxyCommand;
  /** The rate limit for reloads. */
  pace?: ReloadThrottle;
}): HaproxyControl {
  const { paths, exec, runtime, master, pace = createReloadThrottle() } = options;
  const domains = createRuntimeMap(paths.map, runtime);
  const blocksPath = blockMapPathOf(paths.map);
  const blocked = createRuntimeMap(blocksPath, runtime);

  let accepted: readonly string[] = [];
  const validate = async (config: string, signal: AbortSignal): Promise<void> => {
    if (accepted.includes(config)) return;
    // HAProxy reads the maps during validation, and a new node has none yet.
    for (const path of [paths.map, blocksPath])
      if ((await readIfExists(path)) === undefined) await writeIfChanged(path, '');
    const candidate = join(paths.config, '..', `candidate-${randomUUID()}.cfg`);
    await writeIfChanged(candidate, config);
    try {
      const { exitCode, stderr, stdout } = await exec(['haproxy', '-c', '-f', candidate], signal);
      if (exitCode !== 0) throw new CoveyError('invalid', alerts(stderr || stdout, candidate));
      accepted = [config, ...accepted].slice(0, VALIDATION_CACHE_SIZE);
    } finally {
      await rm(candidate, { force: true });
    }
  };

  /**
   * After it has started a worker, the master executes itself again and recreates its socket. The
   * worker already responds by then, but the master drops or refuses connections without reading them.
   */
  const requestReload = (signal: AbortSignal): Promise<string> => {
    const shouldRetry = ({ cause }: CoveyError) =>
      hasCode(cause, 'ECONNRESET', 'ECONNREFUSED', 'EPIPE', 'ENOENT');
    const options = { intervalMs: 20, timeoutMs: MASTER_RESTART_MS, shouldRetry };
    return retry(() => master('reload', signal, RELOAD_TIMEOUT_MS), options, signal);
  };

  const reload = async (config: string, desiredDigest: string, signal: AbortSignal): Promise<void> => {
    // Pass the resolved server addresses from the old worker to the new one.
    const state = retainedServerState(await runtime('show servers state', signal), config);
    await writeIfChanged(paths.serverState, state);
    // Since HAProxy 2.7, the master waits for the reload and reports the result. Older versions
    // print nothing.
    const response = await requestReload(signal);
    if (response.startsWith('Success=0')) throw new CoveyError('invalid', alerts(response, paths.config));
    const isLoaded = async () => (await readLiveHaproxyDigest(runtime, signal)) === desiredDigest;
    if (!(await pollUntil(isLoaded, { intervalMs: 20, timeoutMs: RELOAD_TIMEOUT_MS }, signal)))
      throw new CoveyError('unavailable', 'HAProxy did not load the new configuration in time.', {
        hint: 'Run `docker logs covey-haproxy` on the node to find the cause.',
      });
  };

  return {
    validate,
    apply: async ({ config, map, blocks = new Map() }, signal, outdated = signal) => {
      const desiredDigest = haproxyConfigDigest(config);
      const write = async () => {
        await domains.write(map);
        await blocked.write(blocks);
        await writeIfChanged(paths.config, withDigest(config, desiredDigest));
      };
      const live = await readLiveHaproxyDigest(runtime, signal).catch(async (thrown) => {
        await write();
        throw thrown;
      });
      if (live === desiredDigest) {
        await writeIfChanged(paths.config, withDigest(config, desiredDigest));
        await domains.put(map, signal);
        // HAProxy has loaded the map only if an app has a port.
        return config.includes(basename(blocksPath)) ? blocked.put(blocks, signal) : undefined;
      }
      // A newly installed HAProxy has no map.
      if (live !== undefined) await domains.putReachable(map, signal);
      await pace.waitForTurn(outdated);
      pace.pause(RELOAD_INTERVAL_MS);
      const before = { config: await readIfExists(paths.config), map: await readIfExists(paths.map) };
      await write();
      try {
        await reload(config, desiredDigest, signal);
      } catch (thrown) {
        // A port that cannot be bound passes validation. Restore the files, so that the next start
        // succeeds.
        if (asCoveyError(thrown).code === 'invalid' && before.config) {
          await writeIfChanged(paths.config, before.config);
          await writeIfChanged(paths.map, before.map ?? '');
        }
        throw thrown;
      }
    },
  };
}

/** Whether Docker is about to restart HAProxy because it could not apply its configuration. */
export const isHaproxyFailingToStart = (
  container: { state: string; exitCode: number } | undefined,
): boolean => container?.state === 'restarting' && container.exitCode === 1;

export const HAPROXY_DIGEST_PREFIX = 'covey-';

/**
 * Embeds the digest as the configuration's description. HAProxy reports the description that it
 * runs, even if the file has changed since.
 */
function withDigest(config: string, desiredDigest: string): string {
  return config.replace(/^global$/m, `global\n    description ${HAPROXY_DIGEST_PREFIX}${desiredDigest}`);
}

export function haproxyConfigDigest(config: string): string {
  return createHash('sha256').update(config).digest('hex').slice(0, 16);
}

/** Returns the digest of the running configuration, or undefined if covey did not write it. */
export async function readLiveHaproxyDigest(
  runtime: HaproxyCommand,
  signal: AbortSignal,
): Promise<string | undefined> {
  const info = await runtime('show info', signal);
  return new RegExp(`^description: ${HAPROXY_DIGEST_PREFIX}(\\w+)$`, 'm').exec(info)?.[1];
}

/**
 * Extracts HAProxy's alerts, without timestamps, process IDs and the name of the temporary file.
 */
function alerts(output: string, candidate: string): string {
  const found = output
    .split('\n')
    .filter((line) => line.includes('[ALERT]'))
    .map((line) => line.replace(/^\[ALERT\]\s*\(\d+\)\s*:\s*/, '').replaceAll(candidate, 'haproxy.cfg'))
    .filter((line) => !/Fatal errors found|Error\(s\) found|Some protocols failed/.test(line));
  const why = found.join('; ') || output.trim() || basename(candidate);
  return joinSentences([`HAProxy rejected the configuration: ${why}`]);
}
