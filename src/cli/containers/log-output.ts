import type { WriteStream } from 'node:tty';
import { styleText } from 'node:util';
import type { LogsEvent__Output as LogsEvent } from '../../generated/covey/v1/LogsEvent.ts';
import { sanitizeText } from '../output.ts';

/** Returns a line as `--json` prints it. Invalid UTF-8 becomes replacement characters. */
export function logEventJson({ line, ...event }: LogsEvent): object {
  return { ...event, line: line.toString('utf8') };
}

/** Assigned to the services in the order in which they first appear. */
const COLOURS = ['cyan', 'yellow', 'green', 'magenta', 'blue', 'red'] as const;

/** Prefixes each line with its service, padded to the longest service name so far. */
export function logWriter(out: WriteStream, timestamps: boolean): (event: LogsEvent) => void {
  const services: string[] = [];
  let width = 0;
  /** The container and stream whose last chunk was an unfinished line, or an empty string. */
  let unfinishedSource = '';
  return ({ service, container, stream, time, line, partial }) => {
    if (!services.includes(service)) services.push(service);
    width = Math.max(width, service.length);
    const source = `${container} ${stream}`;
    const colour = COLOURS[services.indexOf(service) % COLOURS.length] ?? 'cyan';
    const prefix = `${styleText(colour, `${service.padEnd(width)} |`, { stream: out })} ${timestamps ? `${time} ` : ''}`;
    // A chunk from another source ends the unfinished line. Its remainder starts a new line.
    if (unfinishedSource !== '' && unfinishedSource !== source) out.write('\n');
    if (unfinishedSource !== source) out.write(prefix);
    out.write(out.isTTY ? sanitizeText(line.toString('utf8')) : line);
    if (!partial) out.write('\n');
    unfinishedSource = partial ? source : '';
  };
}
