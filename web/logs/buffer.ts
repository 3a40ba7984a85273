import type { LogsEvent__Output as LogsEvent } from '../../src/generated/covey/v1/LogsEvent.ts';
import { stripAnsi } from './ansi.ts';

/** A `LogsEvent` whose bytes the server has decoded. */
export type LogMessage = Omit<LogsEvent, 'line'> & { line: string };

export interface LogLine extends LogMessage {
  /** Counts the lines in the order of their arrival. */
  id: number;
  /** The line without escape sequences. */
  text: string;
}

/** The oldest lines are dropped beyond either limit. */
const [MAX_LINES, MAX_CHARACTERS] = [20_000, 10_000_000];

/** Docker splits long lines. Their parts are joined until they reach this length. */
const MAX_JOINED_CHARACTERS = 64 * 1024;

/** A new stream starts this long before the newest line, because containers are read separately. */
const RESUME_OVERLAP_MS = 60_000;

/** The time of the last message of one output of a container, and how many had that time. */
interface Position {
  time: string;
  count: number;
}

export interface LogContents {
  /** Oldest first. */
  lines: readonly LogLine[];
  /** The number of lines that have arrived, including the dropped ones. */
  received: number;
}

/** Stores the newest lines of a log across reconnects. */
export function createLogBuffer() {
  const lines: LogLine[] = [];
  let [received, characters] = [0, 0];
  const positions = new Map<string, Position>();
  let resumedAt = new Map<string, Position>();
  const unfinished = new Map<string, LogLine>();

  function isRepeated(source: string, time: string): boolean {
    const position = resumedAt.get(source);
    if (!position) return false;
    if (time < position.time || (time === position.time && position.count-- > 0)) return true;
    resumedAt.delete(source);
    return false;
  }

  function append(source: string, message: LogMessage): void {
    const start = unfinished.get(source);
    const index = start ? lines.lastIndexOf(start) : -1;
    const line = (lines[index]?.line ?? '') + message.line;
    const added = { ...message, id: lines[index]?.id ?? ++received, line, text: stripAnsi(line) };
    lines[index < 0 ? lines.length : index] = added;
    characters += message.line.length;
    if (message.partial && line.length < MAX_JOINED_CHARACTERS) unfinished.set(source, added);
    else unfinished.delete(source);
  }

  function sortAndTrim(): void {
    lines.sort((a, b) => (a.time < b.time ? -1 : Number(a.time > b.time)));
    let dropped = 0;
    while (lines.length - dropped > MAX_LINES || characters > MAX_CHARACTERS)
      characters -= lines[dropped++]?.line.length ?? 0;
    lines.splice(0, dropped);
  }

  return {
    add(message: LogMessage): void {
      const { container, stream, time } = message;
      const source = `${container} ${stream}`;
      if (isRepeated(source, time)) return;
      const last = positions.get(source);
      positions.set(source, { time, count: last?.time === time ? last.count + 1 : 1 });
      append(source, message);
      if (lines.length > 2 * MAX_LINES || characters > 2 * MAX_CHARACTERS) sortAndTrim();
    },
    /** Prepares for a stream that repeats lines. Returns its `since`, or undefined for an empty log. */
    resume(): string | undefined {
      resumedAt = structuredClone(positions);
      const newest = lines.at(-1);
      return newest && new Date(Date.parse(newest.time) - RESUME_OVERLAP_MS).toISOString();
    },
    read(): LogContents {
      sortAndTrim();
      return { lines: [...lines], received };
    },
  };
}
