import { useEffect, useState } from 'preact/hooks';
import type { LogsRequest } from '../../src/generated/covey/v1/LogsRequest.ts';
import type { PreviousLogPart__Output as PreviousLogPart } from '../../src/generated/covey/v1/PreviousLogPart.ts';
import { type ApiError, streamApi } from '../api.ts';
import { followStream } from '../state.ts';
import { createLogBuffer, type LogContents, type LogMessage } from './buffer.ts';
import type { LogSearch } from './search-form.tsx';

export interface LogSelection {
  app: string;
  service: string;
  node: string;
  /** The running containers, the archive, or the saved logs of the last good or failed release. */
  source: 'live' | 'archive' | 'GOOD' | 'FAILED';
  /** Selects the lines of the archive. */
  search: LogSearch;
}

export interface LogState extends LogContents {
  isLoading: boolean;
  error?: ApiError | undefined;
  /** The release to which saved logs belong. */
  part?: PreviousLogPart;
  warnings: readonly string[];
}

interface LogSink {
  buffer: ReturnType<typeof createLogBuffer>;
  /** Schedules a render with the current lines and these changes. */
  publish: (changes?: Partial<LogState>) => void;
  signal: AbortSignal;
}

/** The number of existing lines that are requested from each container. */
const TAIL_LINES = 1_000;

/** Lines arrive in bursts, so they are collected for this time and rendered together. */
const BATCH_MS = 250;

/** A quiet log sends nothing, so a stream that has not failed within this time is connected. */
const CONNECT_MS = 2_000;

const INITIAL_STATE: LogState = { lines: [], received: 0, isLoading: true, warnings: [] };

export function useLog(selection: LogSelection): LogState {
  const key = JSON.stringify(selection);
  const [published, setPublished] = useState({ ...INITIAL_STATE, key });
  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    const buffer = createLogBuffer();
    const state = { ...INITIAL_STATE, key, isLoading: false };
    let isScheduled = false;
    const publish: LogSink['publish'] = (changes) => {
      Object.assign(state, changes);
      if (isScheduled) return;
      isScheduled = true;
      setTimeout(() => {
        isScheduled = false;
        if (!signal.aborted) setPublished({ ...state, ...buffer.read() });
      }, BATCH_MS);
    };
    const read = selection.source === 'live' ? followLog : readSavedLog;
    read(selection, { buffer, publish, signal }).catch((error: ApiError) => publish({ error }));
    return () => controller.abort();
  }, [key]);
  return published.key === key ? published : INITIAL_STATE;
}

function followLog(
  { app, service, node }: LogSelection,
  { buffer, publish, signal }: LogSink,
): Promise<void> {
  const request: LogsRequest = { app, service, node, follow: true, tail: TAIL_LINES };
  const onConnected = () => publish({ error: undefined });
  let connecting: ReturnType<typeof setTimeout> | undefined;
  return followStream<LogMessage>(
    { path: 'Logs?ansi', request, signal },
    {
      start: () => {
        const since = buffer.resume();
        if (since) Object.assign(request, { since, tail: undefined });
        connecting = setTimeout(onConnected, CONNECT_MS);
      },
      reply: (message) => {
        buffer.add(message);
        onConnected();
      },
      end: (error) => {
        clearTimeout(connecting);
        publish({ error });
      },
    },
  );
}

async function readSavedLog(
  { app, service, source, search }: LogSelection,
  { buffer, publish, signal }: LogSink,
): Promise<void> {
  type Message = { part?: PreviousLogPart; line?: LogMessage; warning?: string };
  const [path, request] =
    source === 'archive'
      ? ['SearchLogs?ansi', { app, services: service ? [service] : [], ...search }]
      : ['PreviousLogs?ansi', { app, service, outcome: source, tail: TAIL_LINES }];
  const warnings: string[] = [];
  for await (const { part, line, warning } of streamApi<Message>(path, request, signal)) {
    if (part) publish({ part });
    if (line) buffer.add(line);
    if (warning) warnings.push(warning);
  }
  publish({ warnings });
}
