import { randomUUID } from 'node:crypto';
import { renameSync, rmSync, symlinkSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { basename, dirname, join } from 'node:path';
import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';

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
   * Starts a process that routes new connections to this slot as soon as Caddy listens on all of these
   * addresses. The previous servers have only a short time left by then, and the event loop may be
   * blocked for longer. Errors: those of `runCommand`.
   */
  switchWhenOpen(slot: SocketSlot, addresses: readonly string[], signal: AbortSignal): Promise<void>;
  /** Whether Caddy listens on all of these addresses now. */
  areOpen(addresses: readonly string[]): Promise<boolean>;
  /** Routes new connections to this slot. */
  switchTo(slot: SocketSlot): void;
}

/** Its arguments are two pairs of a symlink and its target, and then the sockets to wait for. */
const SWITCH_PROGRAM = `
  use Socket;
  my ($parent, %targets) = (getppid, splice @ARGV, 0, 4);
  for my $path (@ARGV) {
    socket my $socket, AF_UNIX, SOCK_STREAM, 0 or die $!;
    until (connect $socket, pack_sockaddr_un $path) {
      exit 1 if getppid != $parent;
      select undef, undef, undef, 0.002;
    }
  }
  $SIG{TERM} = 'IGNORE';
  for my $link (keys %targets) {
    unlink "$link.next";
    symlink $targets{$link}, "$link.next" and rename "$link.next", $link or die $!;
  }`;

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
  const socketsOf = (addresses: readonly string[]): string[] => {
    const names = new Set(addresses.flatMap((address) => /([^/|]+\.sock)(\|\d+)?$/.exec(address)?.[1] ?? []));
    return [...names].map((name) => join(dirname(http), name));
  };
  const symlinksOf = (slot: SocketSlot): [link: string, target: string][] => [
    [links.http, join(containerDirectory, basename(socketInSlot(http, slot)))],
    [links.https, join(containerDirectory, basename(socketInSlot(https, slot)))],
  ];
  return {
    switchTo: (slot) => {
      for (const [link, target] of symlinksOf(slot)) replaceSymlink(target, link);
    },
    areOpen: async (addresses) => (await Promise.all(socketsOf(addresses).map(accepts))).every(Boolean),
    clear: async (keep) => {
      const directory = dirname(http);
      for (const name of await readdir(directory)) {
        const slot = socketSlotOf(name);
        const isOurs = [http, https].some((path) => slot && name === basename(socketInSlot(path, slot)));
        if (slot && isOurs && !keep.includes(slot)) await rm(join(directory, name), { force: true });
      }
    },
    switchWhenOpen: async (slot, addresses, signal) => {
      const paths = [...symlinksOf(slot).flat(), ...socketsOf(addresses)];
      await runCommand('perl', ['-e', SWITCH_PROGRAM, '--', ...paths], { signal });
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

export function caddyNotListening(): CoveyError {
  return new CoveyError('unavailable', 'Caddy is not listening on its sockets.', {
    hint: 'Run `docker logs covey-caddy` on the node to find the cause.',
  });
}

/** Whether the socket accepts connections. */
function accepts(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(path, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', () => resolve(false));
  });
}
