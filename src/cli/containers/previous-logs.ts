import type { LogsEvent__Output as LogsEvent } from '../../generated/covey/v1/LogsEvent.ts';
import type { PreviousLogPart__Output as PreviousLogPart } from '../../generated/covey/v1/PreviousLogPart.ts';
import type { PreviousLogsRequest } from '../../generated/covey/v1/PreviousLogsRequest.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { appsInHistory, resolveAppName } from '../names/resolve.ts';
import { formatUtcTime, print, printAdvice, printJson, sanitizeLine } from '../output.ts';
import type { CliSession } from '../session.ts';
import { logEventJson, logWriter } from './log-output.ts';

export interface PreviousLogOptions extends Omit<PreviousLogsRequest, 'app' | 'outcome'> {
  previous?: boolean;
  failed?: boolean;
  lastGood?: boolean;
  timestamps?: boolean;
  /** Filters the received lines. */
  isShown?: (line: LogsEvent) => boolean;
}

/**
 * `covey logs --previous`. The name is first used as typed: after a failed first deploy, the app is
 * in no list, and its name may be the prefix of another.
 */
export async function showPreviousLogs(
  typed: string,
  options: PreviousLogOptions,
  session: CliSession,
): Promise<void> {
  try {
    await showLogsOf(typed, options, session);
  } catch (thrown) {
    if (asCoveyError(thrown).code !== 'not-found') throw thrown;
    const app = await resolveAppName(typed, session, { prefix: 'any', fallback: appsInHistory });
    if (app === typed) throw thrown;
    await showLogsOf(app, options, session);
  }
}

async function showLogsOf(
  app: string,
  options: PreviousLogOptions,
  { connection, signal, json }: CliSession,
): Promise<void> {
  const { failed, lastGood, timestamps = false, isShown } = options;
  const request: PreviousLogsRequest = { ...options, app };
  if (failed || lastGood) request.outcome = failed ? 'FAILED' : 'GOOD';
  const writeLine = logWriter(process.stdout, timestamps);
  let current: PreviousLogPart | undefined;
  const events = connection.stream(clusterMethods.PreviousLogs, request, { signal });
  for await (const { part, line, warning } of events) {
    if (line && isShown?.(line) === false) continue;
    if (part) {
      current = part;
      if (!json) print(sanitizeLine(headingOf(part)));
    } else if (line && json) printJson({ ...current, ...logEventJson(line) });
    else if (line) writeLine(line);
    else if (warning) printAdvice(`covey: ${sanitizeLine(warning)}`);
  }
}

function headingOf({ release, commit, failed, node, savedAt }: PreviousLogPart): string {
  const source = commit === '' ? '' : `, commit ${commit.slice(0, 7)}`;
  const state = failed ? 'failed' : 'good';
  return `==> release ${release} (${state})${source}, on ${node} until ${formatUtcTime(savedAt)} <==`;
}
