import { randomUUID } from 'node:crypto';
import { existsSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { basename, dirname, join } from 'node:path';
import { CoveyError } from '../../lib/errors.ts';
import { pollFor } from '../../lib/retry.ts';

/**
 * The number that identifies the sockets of one configuration. Each configuration gets new sockets,
 * because a socket that Caddy has released accepts connections without responding until Go collects
 * its garbage.
 */
export type SocketSlot = string;

/**
 * The two symlinks that HAProxy connects to for HTTP and TLS. Each points to a socket of one slot.
 */
export interface CaddySockets {
  /** Removes the sockets of all slots except these. */
  clear(keep: readonly SocketSlot[]): Promise<void>;
  /**
   * Resolves once Caddy listens on all of these addresses.
   * @throws CoveyError `unavailable` if the signal aborts
   */
  waitUntilOpen(addresses: readonly string[], signal: AbortSignal): Promise<void>;
  /** Whether Caddy listens on all of these addresses now. */
  areOpen(addresses: readonly string[]): Promise<boolean>;
  /**
   * Routes new connections to this slot. The call is synchronous because the previous servers have
   * only a short time left, and on a busy machine each turn of the event loop uses some of it.
   */
  switchTo(slot: SocketSlot): void;
}

const POLL_INTERVAL_MS = 3;

/**
 * Returns an unused slot. A counter would not do, because Caddy may restart with an older
 * configuration than its last one.
 */
export const newSocketSlot = (): SocketSlot => String(Date.now());

/** Returns the slot of a Caddy address, or undefined if it has none. */
export function socketSlotOf(address: string): SocketSlot | undefined {
  return /\.(\d+)\.sock(\|\d+)?$/.exec(address)?.[1];
}

/**
 * Moves a socket address such as `unix//run/covey/caddy-http.sock|0600` to a slot. Returns other
 * addresses unchanged.
 */
export function socketInSlot(address: string, slot: SocketSlot): string {
  return address.replace(/^((?:unix)?\/.*)\.sock(\|\d+)?$/, `$1.${slot}.sock$2`);
}

export interface CaddySocketPaths {
  /**
   * The sockets as the Caddyfile names them, ending in `.sock`. The sockets of the slots are in the
   * same directory.
   */
  http: string;
  https: string;
  /**
   * The symlinks that HAProxy connects to. They survive a reboot, like the configuration that Caddy
   * starts with.
   */
  links: { http: string; https: string };
  /** The socket directory as HAProxy and Caddy see it. Default: the directory of `http`. */
  seen?: string;
}

export function createCaddySockets({
  http,
  https,
  links,
  seen: containerDirectory = dirname(http),
}: CaddySocketPaths): CaddySockets {
  const areOpen = async (addresses: readonly string[]) => {
    const names = new Set(addresses.flatMap((address) => /([^/|]+\.sock)(\|\d+)?$/.exec(address)?.[1] ?? []));
    const results = await Promise.all([...names].map((name) => accepts(join(dirname(http), name))));
    return results.every((each) => each);
  };
  const switchTo = (slot: SocketSlot) => {
    replaceSymlink(join(containerDirectory, basename(socketInSlot(http, slot))), links.http);
    replaceSymlink(join(containerDirectory, basename(socketInSlot(https, slot))), links.https);
  };
  return {
    switchTo,
    areOpen,
    clear: async (keep) => {
      const directory = dirname(http);
      for (const name of await readdir(directory)) {
        const slot = socketSlotOf(name);
        const isOurs = [http, https].some((path) => slot && name === basename(socketInSlot(path, slot)));
        if (slot && isOurs && !keep.includes(slot)) await rm(join(directory, name), { force: true });
      }
    },
    waitUntilOpen: async (addresses, signal) => {
      const check = async () => (await areOpen(addresses)) || undefined;
      if (!(await pollFor(check, { intervalMs: POLL_INTERVAL_MS }, signal)))
        throw caddyNotListening(signal.reason);
    },
  };
}

/** Creates or replaces a symlink atomically. */
function replaceSymlink(target: string, path: string): void {
  const temporary = join(dirname(path), `.${basename(path)}.${randomUUID()}`);
  try {
    symlinkSync(target, temporary);
    renameSync(temporary, path);
  } catch (cause) {
    rmSync(temporary, { force: true });
    throw new CoveyError(
      'failed',
      `Cannot update the link ${path}, which connects HAProxy to Caddy: ${String(cause)}.`,
      { cause },
    );
  }
}

export function caddyNotListening(cause?: unknown): CoveyError {
  return new CoveyError('unavailable', 'Caddy is not listening on its sockets.', {
    cause,
    hint: 'Run `docker logs covey-caddy` on the node to find the cause.',
  });
}

/** Whether the socket accepts connections. */
async function accepts(path: string): Promise<boolean> {
  // A reload polls for its sockets until Caddy creates them, and a failed connection is expensive.
  if (!existsSync(path)) return false;
  return new Promise((resolve) => {
    const socket = connect(path, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', () => resolve(false));
  });
}
