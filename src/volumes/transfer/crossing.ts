import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type { Duplex, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { abortError, baseEnvironment, lastLines } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { createJudge } from './packing.ts';
import type { RateLimiter } from './rate-limiter.ts';

// The data of a volume goes from `btrfs send` to `btrfs receive` by a connection of its own, which
// a program at each end (crossing.pl) reads, encrypts and writes. Here is how the peer runs it.

/** Texts in PEM: the cluster's authority, and the certificate of this node with its key. */
export interface Keys {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Announces a connection to the port of this peer, for who knows the ticket. */
export type Invite = (signal: AbortSignal) => { ticket: string; socket: Promise<Socket> };

interface Options {
  /** Name of the node at the other end; its certificate has to say it. */
  other: string;
  keys: Keys;
  /** Longest silence, in milliseconds. */
  idle: number;
  signal: AbortSignal;
}

const PROGRAM = fileURLToPath(new URL('./crossing.pl', import.meta.url));

/** How crossing.pl ends where others may know better what went wrong, and after a silence. */
const CUT = 4;
const SILENT = 5;

/**
 * Opens the connection that the other node has announced by `ticket`, and sends by it what is
 * written to `input`. That is for btrfs alone: whoever has started it destroys this end of it.
 * `done` is the length of the stream, once the other node has taken all. Errors: `unavailable` if
 * the connection broke off, `timeout` if it was silent, `failed` with what the program said, and
 * the signal's reason.
 */
export function startSending({
  pace,
  packs,
  onBytes,
  host,
  port,
  ticket,
  ...options
}: Options & {
  host: string;
  port: number;
  ticket: string;
  pace: RateLimiter;
  packs: boolean;
  onBytes: (bytes: number) => void;
}): { input: Writable; done: Promise<number> } {
  const next = createRoute(packs);
  let counted = 0;
  let began = performance.now();
  const pay = (crossed: number) => pace(crossed, options.signal, performance.now() - began);
  const { child, done } = start(options, { host, port, ticket }, ['pipe', 'ignore'], async (line) => {
    const [sent = 0, crossed = 0] = line.split(' ').map(Number);
    counted += sent;
    onBytes(sent);
    await pay(crossed);
    // The first call waits for what others have sent, this one until the part itself is paid for.
    await pace(0, options.signal);
    began = performance.now();
    return next(sent, crossed, began);
  });
  const all = done.then(async ([total, crossed]) => {
    onBytes(total - counted);
    await pay(crossed);
    return total;
  });
  all.catch(() => undefined); // thrown to who awaits it
  return { input: child.stdin as Writable, done: all };
}

/**
 * Writes what comes by `socket`, which the other node has opened, to the input of `btrfs receive`,
 * and leaves that open. Gives the length of the stream. Errors: as of `startSending`.
 */
export async function receiveCrossing(socket: Socket, into: Writable, options: Options): Promise<number> {
  let done: ReturnType<typeof start>['done'];
  try {
    ({ done } = start(options, {}, ['ignore', into, socket], async () => ''));
  } finally {
    // The program has it, if there is one.
    socket.destroy();
  }
  const [total] = await done;
  return total;
}

function start(
  { other, keys: { ca, cert, key }, idle, signal }: Options,
  job: object,
  [stdin, stdout, socket]: [stdin: 'pipe' | 'ignore', stdout: 'ignore' | Writable, socket?: Socket],
  answer: (line: string) => Promise<string>,
) {
  const child = spawn('perl', [PROGRAM], {
    env: baseEnvironment,
    stdio: [stdin, stdout, 'pipe', 'pipe', ...(socket ? [socket] : [])],
  });
  child.on('error', () => undefined); // told here, or by how it ends; unheard it would end the peer
  if (child.stdio === undefined) {
    throw new CoveyError(
      'unavailable',
      'Cannot start perl for the transfer: too many files are open on this node.',
      {
        hint: 'Check which process has them open, and whether the limit of the peer (`ulimit -n`) is too low.',
      },
    );
  }
  const control = child.stdio[3] as Duplex;
  const lines = createInterface({ input: control });
  /** Length of the stream, and what crossed of its last part. */
  let ending: [total: number, crossed: number] | undefined;
  const end = () => void child.kill('SIGKILL');

  async function run(): Promise<[total: number, crossed: number]> {
    const said = text(child.stderr as Duplex);
    const ended = once(child, 'close');
    // How it ended says why nobody reads this.
    control.on('error', () => undefined);
    lines.on('error', () => undefined); // as above
    child.stdin?.on('error', () => undefined); // as above
    signal.addEventListener('abort', end, { once: true });
    if (signal.aborted) end();
    control.write(`${JSON.stringify({ ...job, other, ca, cert, key, idle: idle / 1000 })}\n`);
    lines.on('line', (line) => {
      const [, total, crossed] = /^end (\d+)(?: (\d+))?$/.exec(line) ?? [];
      if (total !== undefined) ending = [Number(total), Number(crossed ?? 0)];
      else
        answer(line).then(
          (reply) => control.write(`${reply}\n`),
          () => end(), // only the signal ends the wait for its turn, and that is told below
        );
    });
    try {
      const [status] = (await ended) as [number | null];
      if (signal.aborted) throw abortError(signal, `The transfer with ${other}`);
      if (status === 0 && ending) return ending;
      throw failure(status, lastLines(await said), other);
    } catch (thrown) {
      throw (thrown as NodeJS.ErrnoException).code === 'ENOENT' ? withoutPerl() : thrown;
    } finally {
      signal.removeEventListener('abort', end);
      lines.close();
    }
  }

  const done = run();
  done.catch(() => undefined); // thrown to who awaits it
  return { child, done };
}

/** Why crossing.pl ended, by its exit status and what it said. Exported for its test. */
export function failure(status: number | null, said: string, other: string): CoveyError {
  if (status === CUT)
    return new CoveyError('unavailable', joinSentences([`The data channel of the transfer failed: ${said}`]));
  if (status === SILENT) {
    return new CoveyError('timeout', joinSentences([`The data channel of the transfer timed out: ${said}`]), {
      hint: 'Check that both nodes are up and can reach each other, then try again.',
    });
  }
  if (said.includes("Can't locate Net/SSLeay")) return withoutPerl();
  const why =
    said ||
    (status === null ? 'crossing.pl was killed by a signal' : `crossing.pl exited with status ${status}`);
  return new CoveyError(
    'failed',
    joinSentences([`Cannot transfer the data between this node and ${other}: ${why}`]),
  );
}

/** Not `unavailable`, which both ends keep to themselves for a while: the other may know better. */
function withoutPerl(): CoveyError {
  return new CoveyError('refused', 'Perl with Net::SSLeay is not installed on this node.', {
    hint: "Install it (the Debian package is libnet-ssleay-perl), or use the peer's Docker image, which includes it.",
  });
}

const MIB = 1024 * 1024;

/** Bytes of the first part that goes in a way, before it is asked again. */
const FIRST = MIB;
/** The same where it is packed: each part takes two processes at either end. */
const FIRST_PACKED = 8 * MIB;
const LEAST = MIB / 8;
const MOST = 64 * MIB;
/** How long a part should take, in milliseconds. */
const SPAN = 125;
const SPAN_PACKED = 500;

/**
 * On a line that takes more than so many bytes a millisecond, what packs quickly goes faster than
 * what packs well.
 */
const QUICK_FROM = 60_000;

/**
 * Says how the next part of a stream is to go, `plain`, `packed` or (packed) `quick`, and how many
 * bytes that is. It hears of the last part how long it was, how much of it crossed, and when that
 * was done.
 */
export function createRoute(packs: boolean): (sent: number, crossed: number, at: number) => string {
  const judge = createJudge();
  let isPacked = false;
  let size = FIRST;
  /** When the present way began, and what has gone by it. */
  let began: number | undefined;
  let bytes = 0;
  /** Bytes a millisecond that crossed the last time that nothing was packed. */
  let plain = 0;
  return (sent, crossed, at) => {
    if (began !== undefined) {
      if (isPacked) judge.packed(sent, crossed);
      judge.crossed(sent, at);
      bytes += sent;
      const rate = bytes / Math.max(1, at - began);
      if (!isPacked) plain = rate;
      const due = Math.floor(rate * (isPacked ? SPAN_PACKED : SPAN));
      size = Math.max(LEAST, Math.min(due, 2 * size, MOST));
    }
    const packsNext = packs && judge.isWorth();
    if (began === undefined || packsNext !== isPacked) {
      [began, bytes] = [at, 0];
      size = packsNext ? FIRST_PACKED : FIRST;
    }
    isPacked = packsNext;
    const packed = plain > QUICK_FROM ? 'quick' : 'packed';
    return `${isPacked ? packed : 'plain'} ${size}`;
  };
}
