import { addAbortSignal, type Readable } from 'node:stream';
import type Docker from 'dockerode';
import { abortError } from '../lib/errors.ts';
import { findReadableTail } from '../lib/readable-tail.ts';
import {
  abortableUntilStarted,
  callDocker,
  createItemStream,
  demuxFrames,
  dialDocker,
  dockerError,
  type StreamName,
} from './docker-call.ts';

/** A line of a container's log, or a fragment of one. */
export interface LogLine {
  stream: StreamName;
  /** When Docker received it: RFC 3339 in UTC with nine fractional digits, so it sorts as text. */
  time: string;
  /** The content without the line break, at most 64 KiB. */
  line: Buffer;
  /** Whether the next entry of the same stream continues this line. */
  partial: boolean;
}

export interface LogOptions {
  signal: AbortSignal;
  tail: number;
  /** Microseconds since the epoch, or the `time` of a line. */
  since?: number | string | undefined;
  follow: boolean;
  /** The container's name in error messages. */
  name?: string;
}

const MAX_LINE_BYTES = 64 * 1024;
const NEWLINE = 0x0a;
const RETURN = 0x0d;
const SPACE = 0x20;

/** Starts the frame with which Docker may end a log that it cannot read further. */
const ERROR_FRAME_START = Buffer.from([3, 0, 0, 0]);
const DAMAGE_NOTICE = '[covey: Docker cannot read a part of this log, which a power cut may have damaged]';

/**
 * Yields the lines of a log. After a damaged part, it yields a notice and then the lines that follow.
 * Docker often ends such a log without an error, so only the missing last line reveals the damage.
 */
export async function* streamLogLines(
  docker: Docker,
  socket: string,
  id: string,
  options: LogOptions,
): AsyncGenerator<LogLine, void> {
  const read = (changes: Partial<LogOptions>) =>
    streamUntilDamage(docker, socket, id, { ...options, ...changes });
  // Damage before `since` can also end a followed log, so its probes cover those lines too.
  const since = options.follow ? undefined : options.since;
  async function newestTimeIn(tail: number): Promise<string> {
    let newest = '';
    for await (const { time } of read({ tail, since, follow: false })) if (time > newest) newest = time;
    return newest;
  }
  if (options.tail <= 1) return yield* read({});
  const end = await newestTimeIn(1);
  let time = '';
  // A followed log is checked first, because Docker may skip from the damage to the new lines.
  if (options.follow) {
    time = await newestTimeIn(options.tail);
    const isLastLineDamaged = end === '' && time !== '' && (await newestTimeIn(1)) === '';
    if (time >= end && !isLastLineDamaged) return yield* read({});
  }
  for await (const line of read({ follow: false })) {
    if (line.time > time) time = line.time;
    yield line;
  }
  if (time >= end && !options.follow) return;
  const canRead = async (lines: number) => end !== '' && (await newestTimeIn(lines)) >= end;
  const tail = await findReadableTail(options.tail, canRead);
  yield { stream: 'stderr', time: time || end, line: Buffer.from(DAMAGE_NOTICE), partial: false };
  yield* read({ tail });
}

async function* streamUntilDamage(
  docker: Docker,
  socket: string,
  id: string,
  { signal, tail, since, follow, name = id }: LogOptions,
): AsyncGenerator<LogLine, void> {
  const action = `read the log of container ${name}`;
  const query = {
    stdout: true,
    stderr: true,
    timestamps: true,
    tail,
    follow,
    ...(since === undefined ? {} : { since: unixSeconds(since) }),
  };
  const { stream, isTty } = await callDocker(
    action,
    { socket, signal, timeoutMs: 30_000 },
    async (requestSignal) => {
      const { Config } = await docker.getContainer(id).inspect({ abortSignal: requestSignal });
      return { isTty: Config.Tty, stream: await openLogStream(docker, id, query, requestSignal) };
    },
  );
  const lines = isTty ? terminalLines(stream) : framedLines(docker, stream);
  addAbortSignal(signal, lines);
  try {
    yield* lines;
  } catch (thrown) {
    if (signal.aborted) throw abortError(signal, `The Docker request to ${action}`);
    throw dockerError(action, socket, thrown);
  } finally {
    stream.destroy();
  }
}

/** Opens the log as a stream. Without `follow`, dockerode would buffer the entire log in memory. */
function openLogStream(
  docker: Docker,
  id: string,
  options: object,
  abortSignal: AbortSignal,
): Promise<Readable> {
  return abortableUntilStarted(abortSignal, (requestSignal) =>
    dialDocker<Readable>(docker, {
      path: `/containers/${id}/logs?`,
      method: 'GET',
      isStream: true,
      statusCodes: { 200: true, 404: 'no such container', 500: 'server error' },
      abortSignal: requestSignal,
      options,
    }),
  );
}

/** Each of Docker's frames is one log line, or a fragment of a long one. */
function framedLines(docker: Docker, stream: Readable): Readable {
  const { items, push, end } = createItemStream<LogLine>(stream);
  stream.on('error', end);
  let hasFailed = false;
  demuxFrames(docker, stream, (name, frame) => {
    // dockerode passes on an error frame with its header, possibly in several pieces.
    hasFailed ||= frame.subarray(0, ERROR_FRAME_START.length).equals(ERROR_FRAME_START);
    if (hasFailed) return;
    const { time, rest } = splitTime(frame);
    const isComplete = rest.at(-1) === NEWLINE;
    for (const line of splitLine(name, time, isComplete ? rest.subarray(0, -1) : rest, isComplete))
      push(line);
  });
  return items;
}

/**
 * The log of a terminal has no frames, so a long line that Docker has split appears as one line.
 */
function terminalLines(stream: Readable): Readable {
  const { items, push, end } = createItemStream<LogLine>(stream);
  stream.on('error', end);
  let rest: Buffer = Buffer.alloc(0);
  let time = '';
  const emit = (bytes: Buffer, isComplete: boolean) => {
    const split = splitTime(bytes);
    if (split.time !== '') time = split.time;
    for (const line of splitLine('stdout', time, split.rest, isComplete)) push(line);
  };
  stream.on('data', (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    for (let end = rest.indexOf(NEWLINE); end >= 0; end = rest.indexOf(NEWLINE)) {
      emit(rest.subarray(0, rest[end - 1] === RETURN ? end - 1 : end), true);
      rest = rest.subarray(end + 1);
    }
    if (rest.length >= MAX_LINE_BYTES) {
      emit(rest, false);
      rest = Buffer.alloc(0);
    }
  });
  stream.on('end', () => {
    if (rest.length > 0) emit(rest, false);
  });
  return items;
}

function splitLine(stream: StreamName, time: string, text: Buffer, isComplete: boolean): LogLine[] {
  const count = Math.max(1, Math.ceil(text.length / MAX_LINE_BYTES));
  return Array.from({ length: count }, (_, index) => ({
    stream,
    time,
    line: text.subarray(index * MAX_LINE_BYTES, (index + 1) * MAX_LINE_BYTES),
    partial: index + 1 < count || !isComplete,
  }));
}

/** Docker prefixes each entry with a timestamp and a space. */
function splitTime(entry: Buffer): { time: string; rest: Buffer } {
  const end = entry.indexOf(SPACE);
  const time = end < 0 ? '' : entry.toString('latin1', 0, end);
  if (!/^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(time)) return { time: '', rest: entry };
  return { time, rest: entry.subarray(end + 1) };
}

/** Formats a time for Docker's API: Unix seconds with up to nine fractional digits. */
function unixSeconds(since: number | string): string {
  if (typeof since === 'number') return (since / 1_000_000).toFixed(6);
  const [, fraction = ''] = /\.(\d+)Z$/.exec(since) ?? [];
  return `${Math.floor(Date.parse(since) / 1000)}.${fraction.padEnd(9, '0')}`;
}
