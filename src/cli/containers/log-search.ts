import { InvalidArgumentError } from 'commander';
import type { LogsEvent__Output as LogsEvent } from '../../generated/covey/v1/LogsEvent.ts';
import type { SearchLogsRequest } from '../../generated/covey/v1/SearchLogsRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { printAdvice, sanitizeLine } from '../output.ts';
import type { CliSession } from '../session.ts';

/** A little longer than the peer waits for a node. */
export const SEARCH_TIMEOUT_MS = 130_000;

export function parseLineCount(text: string): number {
  if (/^\d{1,6}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a number of lines.');
}

/** Shows the lines of the archive. The warnings come last, where a long output does not hide them. */
export async function searchLogs(
  { connection, signal }: CliSession,
  request: SearchLogsRequest,
  show: (line: LogsEvent) => void,
): Promise<void> {
  const warnings: string[] = [];
  const events = connection.stream(clusterMethods.SearchLogs, request, { signal, idle: SEARCH_TIMEOUT_MS });
  for await (const { line, warning } of events) {
    if (line) show(line);
    else if (warning) warnings.push(warning);
  }
  for (const warning of warnings) printAdvice(`covey: ${sanitizeLine(warning)}`);
}
