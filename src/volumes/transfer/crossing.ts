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
import { createCompressionTuner } from './compression.ts';
import type { RateLimiter } from './rate-limiter.ts';

// The data channel is a separate connection that carries a volume's data from `btrfs send` to
// `btrfs receive`. The program crossing.pl reads, encrypts and writes the data at each end. This
// module starts and controls that program.

/** The cluster's CA certificate, and this node's certificate and private key, in PEM format. */
export interface DataChannelKeys {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/**
 * Issues a ticket for a data channel to this peer's port. `socket` is the connection that presents
 * it.
 */
export type IssueDataChannelTicket = (signal: AbortSignal) => { ticket: string; socket: Promise<Socket> };

interface ChannelOptions {
  /** The name of the node at the other end. Its certificate must contain this name. */
  other: string;
  keys: DataChannelKeys;
  /** The idle timeout, in milliseconds. */
  idle: number;
  signal: AbortSignal;
}

const PROGRAM = fileURLToPath(new URL('./crossing.pl', import.meta.url));

/**
 * Exit statuses of crossing.pl: an interruption, whose cause is usually elsewhere, and a timeout.
 */
const EXIT_INTERRUPTED = 4;
const EXIT_TIMEOUT = 5;

/**
 * Opens the data channel for which the other node has issued `ticket`, and sends everything that is
 * written to `input`. Only btrfs may write to `input`: after starting btrfs, the caller destroys
 * this process's end of it. `done` resolves to the length of the stream once the other node has
 * received all of it.
 * Errors: `unavailable` if the connection was lost, `timeout` if it was idle, `failed` with the
 * program's output, and the signal's reason.
 */
export function startSending({
  pace,
  packs: canCompress,
  onBytes,
  host,
  port,
  ticket,
  ...options
}: ChannelOptions & {
  host: string;
  port: number;
  ticket: string;
  pace: RateLimiter;
  packs: boolean;
  onBytes: (bytes: number) => void;
}): { input: Writable; done: Promise<number> } {
  const next = createChunkPlanner(canCompress);
  let counted = 0;
  let startedAt = performance.now();
  const throttle = (wireBytes: number) => pace(wireBytes, options.signal, performance.now() - startedAt);
  const { child, done } = start(options, { host, port, ticket }, ['pipe', 'ignore'], async (line) => {
    const [sent = 0, wireBytes = 0] = line.split(' ').map(Number);
    counted += sent;
    onBytes(sent);
    await throttle(wireBytes);
    // The first call waits for the bytes of other transfers. This one waits out the chunk just
    // sent.
    await pace(0, options.signal);
    startedAt = performance.now();
    return next(sent, wireBytes, startedAt);
  });
  const finished = done.then(async ([total, wireBytes]) => {
    onBytes(total - counted);
    await throttle(wireBytes);
    return total;
  });
  finished.catch(() => undefined); // the caller gets the error when it awaits `done`
  return { input: child.stdin as Writable, done: finished };
}

/**
 * Writes the data from `socket`, which the other node has opened, to the stdin of `btrfs receive`,
 * and leaves stdin open. Returns the length of the stream. Errors: those of `startSending`.
 */
export async function receiveOverDataChannel(
  socket: Socket,
  into: Writable,
  options: ChannelOptions,
): Promise<number> {
  let done: ReturnType<typeof start>['done'];
  try {
    ({ done } = start(options, {}, ['ignore', into, socket], async () => ''));
  } finally {
    // If the program started, it has its own copy of the socket.
    socket.destroy();
  }
  const [total] = await done;
  return total;
}

function start(
  { other, keys: { ca, cert, key }, idle, signal }: ChannelOptions,
  job: object,
  [stdin, stdout, socket]: [stdin: 'pipe' | 'ignore', stdout: 'ignore' | Writable, socket?: Socket],
  respond: (line: string) => Promise<string>,
) {
  const child = spawn('perl', [PROGRAM], {
    env: baseEnvironment,
    stdio: [stdin, stdout, 'pipe', 'pipe', ...(socket ? [socket] : [])],
  });
  // Errors are reported below or through `done`. Without a listener, this event would crash the
  // peer.
  child.on('error', () => undefined);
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
  /** The length of the stream, and the number of bytes on the wire for its last chunk. */
  let totals: [total: number, wireBytes: number] | undefined;
  const kill = () => void child.kill('SIGKILL');

  async function run(): Promise<[total: number, wireBytes: number]> {
    const stderr = text(child.stderr as Duplex);
    const closed = once(child, 'close');
    // If the program no longer reads its pipes, its exit status explains why.
    control.on('error', () => undefined);
    lines.on('error', () => undefined); // as above
    child.stdin?.on('error', () => undefined); // as above
    signal.addEventListener('abort', kill, { once: true });
    if (signal.aborted) kill();
    control.write(`${JSON.stringify({ ...job, other, ca, cert, key, idle: idle / 1000 })}\n`);
    lines.on('line', (line) => {
      const [, total, wireBytes] = /^end (\d+)(?: (\d+))?$/.exec(line) ?? [];
      if (total !== undefined) totals = [Number(total), Number(wireBytes ?? 0)];
      else
        respond(line).then(
          (reply) => control.write(`${reply}\n`),
          () => kill(), // only an abort makes this wait fail, and that is reported below
        );
    });
    try {
      const [status] = (await closed) as [number | null];
      if (signal.aborted) throw abortError(signal, `The transfer with ${other}`);
      if (status === 0 && totals) return totals;
      throw dataChannelError(status, lastLines(await stderr), other);
    } catch (thrown) {
      throw (thrown as NodeJS.ErrnoException).code === 'ENOENT' ? perlMissingError() : thrown;
    } finally {
      signal.removeEventListener('abort', kill);
      lines.close();
    }
  }

  const done = run();
  done.catch(() => undefined); // the caller gets the error when it awaits `done`
  return { child, done };
}

/** Converts the exit status and the stderr of crossing.pl to an error. Exported for its test. */
export function dataChannelError(status: number | null, stderr: string, other: string): CoveyError {
  if (status === EXIT_INTERRUPTED)
    return new CoveyError(
      'unavailable',
      joinSentences([`The data channel of the transfer failed: ${stderr}`]),
    );
  if (status === EXIT_TIMEOUT) {
    return new CoveyError(
      'timeout',
      joinSentences([`The data channel of the transfer timed out: ${stderr}`]),
      {
        hint: 'Check that both nodes are up and can reach each other, then try again.',
      },
    );
  }
  if (stderr.includes("Can't locate Net/SSLeay")) return perlMissingError();
  const reason =
    stderr ||
    (status === null ? 'crossing.pl was killed by a signal' : `crossing.pl exited with status ${status}`);
  return new CoveyError(
    'failed',
    joinSentences([`Cannot transfer the data between this node and ${other}: ${reason}`]),
  );
}

/**
 * The code is not `unavailable`, because both ends delay such an error to wait for a better one.
 */
function perlMissingError(): CoveyError {
  return new CoveyError('refused', 'Perl with Net::SSLeay is not installed on this node.', {
    hint: "Install it (the Debian package is libnet-ssleay-perl), or use the peer's Docker image, which includes it.",
  });
}

const MIB = 1024 * 1024;

/** The size of the first uncompressed chunk, at the start and after a change of mode. */
const FIRST_PLAIN_CHUNK_BYTES = MIB;
/** Compressed chunks are larger, because each one starts two processes at each end. */
const FIRST_COMPRESSED_CHUNK_BYTES = 8 * MIB;
const MIN_CHUNK_BYTES = MIB / 8;
const MAX_CHUNK_BYTES = 64 * MIB;
/** How long an uncompressed chunk and a compressed chunk should take. */
const PLAIN_CHUNK_MS = 125;
const COMPRESSED_CHUNK_MS = 500;

/**
 * On a network that is faster than this, fast compression saves more time than strong compression.
 */
const FAST_NETWORK_BYTES_PER_MS = 60_000;

/**
 * Returns a function that chooses the mode and the size in bytes of the next chunk, as a command
 * for crossing.pl. The mode is `plain`, `packed` (compressed) or `quick` (compressed at a faster
 * level). The arguments describe the previous chunk: its length, its length on the wire, and when
 * it finished.
 */
export function createChunkPlanner(
  canCompress: boolean,
): (sent: number, wireBytes: number, at: number) => string {
  const tuner = createCompressionTuner();
  let isCompressed = false;
  let size = FIRST_PLAIN_CHUNK_BYTES;
  /** When the current mode started, and how many bytes have been sent in it. */
  let startedAt: number | undefined;
  let bytes = 0;
  /** The most recent rate without compression, in bytes per millisecond. */
  let plainRate = 0;
  return (sent, wireBytes, at) => {
    if (startedAt !== undefined) {
      if (isCompressed) tuner.recordCompressed(sent, wireBytes);
      tuner.recordSent(sent, at);
      bytes += sent;
      const rate = bytes / Math.max(1, at - startedAt);
      if (!isCompressed) plainRate = rate;
      const targetSize = Math.floor(rate * (isCompressed ? COMPRESSED_CHUNK_MS : PLAIN_CHUNK_MS));
      size = Math.max(MIN_CHUNK_BYTES, Math.min(targetSize, 2 * size, MAX_CHUNK_BYTES));
    }
    const compressesNext = canCompress && tuner.shouldCompress();
    if (startedAt === undefined || compressesNext !== isCompressed) {
      [startedAt, bytes] = [at, 0];
      size = compressesNext ? FIRST_COMPRESSED_CHUNK_BYTES : FIRST_PLAIN_CHUNK_BYTES;
    }
    isCompressed = compressesNext;
    const compressedMode = plainRate > FAST_NETWORK_BYTES_PER_MS ? 'quick' : 'packed';
    return `${isCompressed ? compressedMode : 'plain'} ${size}`;
  };
}
