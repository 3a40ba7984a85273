import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { CoveyError } from '../lib/errors.ts';
import { writeNewFile } from '../lib/files.ts';
import { unlessAborted } from '../lib/unless-aborted.ts';
import type { PeerConnection } from '../rpc/connection.ts';
import { serveUi } from '../ui/server.ts';
import { createUiSession, type UiConnections } from '../ui/session.ts';
import { isJson, loadPeerAccess, type PeerAccess } from './options.ts';
import { print, printJson } from './output.ts';
import { connectToServingPeer, interruptible } from './session.ts';

const WEB_UI_DIR = new URL('../../dist/web/', import.meta.url);

const help = `
Serves the web UI on this machine until you press Ctrl-C. The UI connects to the
cluster as the CLI does, so the nodes need no additional open port. Anyone who
can open the URL has your permissions while the command runs.

Examples:
  covey ui
  covey ui --url --port 7788`;

export function uiCommand(): Command {
  return new Command('ui')
    .description('open the web UI in a browser')
    .option('--port <port>', 'listen on this local port (default: a free port)', parsePort)
    .option('--url', 'print the URL without opening a browser')
    .addHelpText('after', help)
    .action(async ({ port = 0, url }: { port?: number; url?: boolean }, command: Command) => {
      const access = await loadPeerAccess(command);
      const shutdown = new AbortController();
      const peers = createPeers(access, shutdown.signal);
      try {
        await interruptible((signal) => serve(peers, { port, url, isJson: isJson(command) }, signal));
      } finally {
        shutdown.abort();
        peers.close();
      }
    });
}

/**
 * Serves the web UI until Ctrl-C or until the terminal closes, then waits for running operations.
 */
async function serve(
  peers: ClosablePeers,
  options: { port: number; url: boolean | undefined; isJson: boolean },
  interrupt: AbortSignal,
): Promise<void> {
  const hangup = new AbortController();
  process.on('SIGHUP', () => hangup.abort());
  const signal = AbortSignal.any([interrupt, hangup.signal]);
  // Connect first, so that a bad certificate is reported in the terminal and not in the browser.
  await unlessAborted(peers.connection(), signal);
  const uiSession = createUiSession(peers, () => {
    // Reject new operations during shutdown, or the web UI could delay it indefinitely.
    if (!signal.aborted) return;
    throw new CoveyError('cancelled', 'Cannot start the operation: `covey ui` is shutting down.', {
      hint: 'Run `covey ui` again.',
    });
  });
  const { operations } = uiSession;
  const key = randomBytes(24).toString('base64url');
  const server = await serveUi({ session: uiSession, key, directory: WEB_UI_DIR }, options.port);
  // The key is in the fragment, which browsers never send to a server.
  const address = `http://127.0.0.1:${server.port}/#${key}`;
  if (options.isJson) printJson({ url: address });
  else print(address);
  const redirectPage = join(homedir(), `covey-ui-${server.port}.html`);
  try {
    if (!options.url) await openInBrowser(redirectPage, address);
    if (!signal.aborted) await once(signal, 'abort');
    // Skip the message if the terminal is closed.
    if (!hangup.signal.aborted && operations.all.get().some(({ ended }) => ended === undefined))
      process.stderr.write(
        'covey: Waiting for running operations to finish. Press Ctrl-C again to cancel them.\n',
      );
    await interruptible(async (secondInterrupt) => {
      secondInterrupt.addEventListener('abort', () => {
        for (const { id } of operations.all.get()) operations.cancel(id);
      });
      await operations.done();
    });
  } finally {
    if (!options.url) await rm(redirectPage, { force: true });
    await server.close();
  }
}

function parsePort(text: string): number {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : Number.NaN;
  if (port >= 1 && port <= 65_535) return port;
  throw new CoveyError('invalid', `"${text}" is not a valid port.`, {
    hint: 'Set `--port` to a number from 1 to 65535.',
  });
}

/**
 * Opens the address in the local browser, if there is one, through a redirect page: the address
 * contains the key, and every account on the machine can see a program's arguments. The page has to
 * be readable by sandboxed browsers, which excludes /tmp and hidden directories.
 */
async function openInBrowser(redirectPage: string, address: string): Promise<void> {
  const html = `<!doctype html><meta http-equiv="refresh" content="0;url=${address}"><a href="${address}">covey</a>\n`;
  const openers: Partial<Record<NodeJS.Platform, readonly [string, string[]]>> = {
    darwin: ['open', [redirectPage]],
    win32: ['rundll32', ['url.dll,FileProtocolHandler', redirectPage]],
  };
  const [program, args] = openers[process.platform] ?? ['xdg-open', [redirectPage]];
  try {
    await writeNewFile(redirectPage, html, { mode: 0o600, overwrite: true });
    // The browser gets its own session, and the full environment so that it finds the display.
    // Neither Ctrl-C nor a deadline may stop the user's browser.
    const browser = spawn(program, args, { detached: true, stdio: 'ignore' });
    browser.on('error', () => undefined); // there is no browser, and the address is printed
    browser.unref();
  } catch {} // the address is printed
}

interface ClosablePeers extends UiConnections {
  close(): void;
}

/** Shares one connection among all browser tabs, and switches peers if it stops responding. */
function createPeers(access: PeerAccess, signal: AbortSignal): ClosablePeers {
  let current: Promise<PeerConnection> | undefined;
  const leave = (connection: PeerConnection) => {
    current = current?.then((active) => {
      if (active !== connection) return active;
      connection.close();
      return connectToServingPeer(access, true, signal);
    });
    // The waiting caller receives the error, and the next call connects again.
    current?.catch(() => {
      current = undefined;
    });
  };
  return {
    connection: () => {
      current ??= connectToServingPeer(access, true, signal);
      current.catch(() => {
        current = undefined;
      });
      return current;
    },
    discard: leave,
    close: () => void current?.then((active) => active.close()).catch(() => undefined), // nothing to close
  };
}
