import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { CoveyError } from '../lib/errors.ts';
import { writeNew } from '../lib/files.ts';
import { unlessAborted } from '../lib/unless-aborted.ts';
import type { Connection } from '../rpc/connection.ts';
import { createDesk, type Peers } from '../ui/desk.ts';
import { serveUi } from '../ui/server.ts';
import { type Access, accessOf, isJson } from './options.ts';
import { print, printJson } from './output.ts';
import { firstServing, interruptible } from './session.ts';

const PAGES = new URL('../../dist/web/', import.meta.url);

const help = `
Serves the web UI on this machine until you press Ctrl-C. The UI connects to the
cluster as the CLI does, so the nodes need no additional open port. Anyone who
can open the URL has your permissions while the command runs.

Examples:
  covey ui
  covey ui --url --port 7788`;

export function ui(): Command {
  return new Command('ui')
    .description('open the web UI in a browser')
    .option('--port <port>', 'listen on this local port (default: a free port)', portOf)
    .option('--url', 'print the URL without opening a browser')
    .addHelpText('after', help)
    .action(async ({ port = 0, url }: { port?: number; url?: boolean }, command: Command) => {
      const access = await accessOf(command);
      const ended = new AbortController();
      const peers = createPeers(access, ended.signal);
      try {
        await interruptible((signal) => serve(peers, { port, url, isJson: isJson(command) }, signal));
      } finally {
        ended.abort();
        peers.close();
      }
    });
}

/** Until it is interrupted, or its terminal closed; then until what is under way has ended. */
async function serve(
  peers: OwnPeers,
  how: { port: number; url: boolean | undefined; isJson: boolean },
  interrupt: AbortSignal,
): Promise<void> {
  const hangup = new AbortController();
  process.on('SIGHUP', () => hangup.abort());
  const signal = AbortSignal.any([interrupt, hangup.signal]);
  // Who asks for a certificate that is not good should not find it out in the browser.
  await unlessAborted(peers.connection(), signal);
  const desk = createDesk(peers, () => {
    // Else a page could keep this from ending, one after the other.
    if (!signal.aborted) return;
    throw new CoveyError('cancelled', 'Cannot start the operation: `covey ui` is shutting down.', {
      hint: 'Run `covey ui` again.',
    });
  });
  const { operations } = desk;
  const key = randomBytes(24).toString('base64url');
  const server = await serveUi({ desk, key, folder: PAGES }, how.port);
  // Behind the #, which browsers send to nobody.
  const address = `http://127.0.0.1:${server.port}/#${key}`;
  if (how.isJson) printJson({ url: address });
  else print(address);
  const page = join(homedir(), `covey-ui-${server.port}.html`);
  try {
    if (!how.url) await openBy(page, address);
    if (!signal.aborted) await once(signal, 'abort');
    // On a terminal that is closed nobody reads it.
    if (!hangup.signal.aborted && operations.all.get().some(({ ended }) => ended === undefined))
      process.stderr.write(
        'covey: Waiting for running operations to finish. Press Ctrl-C again to cancel them.\n',
      );
    await interruptible(async (again) => {
      again.addEventListener('abort', () => {
        for (const { id } of operations.all.get()) operations.cancel(id);
      });
      await operations.done();
    });
  } finally {
    if (!how.url) await rm(page, { force: true });
    await server.close();
  }
}

function portOf(text: string): number {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : Number.NaN;
  if (port >= 1 && port <= 65_535) return port;
  throw new CoveyError('invalid', `"${text}" is not a valid port.`, {
    hint: 'Set `--port` to a number from 1 to 65535.',
  });
}

/**
 * With the browser of this machine, if it has one, by a page that leads to the address: what a
 * program is started with each account of the machine sees. The page lies where browsers that are
 * shut in may read, which is neither /tmp nor a hidden folder.
 */
async function openBy(page: string, address: string): Promise<void> {
  const html = `<!doctype html><meta http-equiv="refresh" content="0;url=${address}"><a href="${address}">covey</a>\n`;
  const openers: Partial<Record<NodeJS.Platform, readonly [string, string[]]>> = {
    darwin: ['open', [page]],
    win32: ['rundll32', ['url.dll,FileProtocolHandler', page]],
  };
  const [program, args] = openers[process.platform] ?? ['xdg-open', [page]];
  try {
    await writeNew(page, html, { mode: 0o600, overwrite: true });
    // In a session of its own, and with the environment that finds the screen: neither Ctrl-C nor a
    // deadline may end somebody's browser.
    const browser = spawn(program, args, { detached: true, stdio: 'ignore' });
    browser.on('error', () => undefined); // there is none, and the address is printed
    browser.unref();
  } catch {} // the address is printed
}

interface OwnPeers extends Peers {
  close(): void;
}

/** One peer for all pages; where it does not answer any more another one takes its place. */
function createPeers(access: Access, signal: AbortSignal): OwnPeers {
  let current: Promise<Connection> | undefined;
  const leave = (connection: Connection) => {
    current = current?.then((now) => {
      if (now !== connection) return now;
      connection.close();
      return firstServing(access, true, signal);
    });
    // Who asks next is told, and the one behind him tries again.
    current?.catch(() => {
      current = undefined;
    });
  };
  return {
    connection: () => {
      current ??= firstServing(access, true, signal);
      current.catch(() => {
        current = undefined;
      });
      return current;
    },
    leave,
    close: () => void current?.then((now) => now.close()).catch(() => undefined), // there is none
  };
}
