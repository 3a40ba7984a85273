import { identify } from '../../app/identity.ts';
import { lockKey } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { parseLockHolder } from '../../consul/lock-holder.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import { requestIdOf } from '../../engine/operations/request.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import { asCoveyError, CoveyError, unlessInvalid } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';
import type { RpcHandlers, StreamHandler } from '../../rpc/handler.ts';
import type { ProgressFiles } from './progress-files.ts';

/** Only the end of an operation's output is retained, because it explains why a build failed. */
const [MAX_OUTPUT_LINES, MAX_LINE_CHARACTERS] = [1_000, 500];

/** Messages within this interval are sent together. */
const BATCH_INTERVAL_MS = 150;

interface NumberedMessage {
  number: number;
  progress: Progress;
}

/** The progress of one operation so far. */
interface LoggedProgress {
  /** The newest message of each kind and of each step. */
  newest: Map<string, NumberedMessage>;
  /** The last messages that contain a line of output. */
  output: NumberedMessage[];
  count: number;
  end?: { error?: CoveyError | undefined };
}

function addMessage(log: LoggedProgress, progress: Progress): void {
  log.count += 1;
  const { step, warning } = progress;
  const kind = step?.id ?? (warning ? `warning ${log.count}` : Object.keys(progress).join());
  // The detail of a failed step is its error, which is retained completely.
  const line = step?.state === 'FAILED' ? undefined : step?.detail?.slice(0, MAX_LINE_CHARACTERS);
  const message = { number: log.count, progress: line ? { step: { ...step, detail: line } } : progress };
  log.newest.set(kind, message);
  if (step?.detail) log.output.push(message);
  if (log.output.length > MAX_OUTPUT_LINES) log.output.shift();
}

/** Returns the retained messages that follow the first `skipped` messages, in order. */
const messagesAfter = ({ newest, output }: LoggedProgress, skipped: number): Progress[] =>
  [...new Set([...newest.values(), ...output])]
    .filter(({ number }) => number > skipped)
    .sort((a, b) => a.number - b.number)
    .map(({ progress }) => progress);

interface LoggedRequest {
  requestId: string;
  planOnly: boolean;
  app?: string;
  repo?: string;
  branch?: string;
}

const requestedAppOf = ({ app, repo = '', branch = '' }: LoggedRequest): string | undefined =>
  app || unlessInvalid(() => identify(repo, branch).name);

/** Retains the progress of operations for clients other than the one that started them. */
export interface ProgressLog {
  /** Wraps an operation's handler, and retains its progress from its first step. */
  withProgressLog<Request extends LoggedRequest>(
    operation: StreamHandler<Request, Progress>,
  ): StreamHandler<Request, Progress>;
  /**
   * Streams an operation's progress from its start to its end. Errors: `not-found` if this peer has
   * not retained it, and the operation's own error unless `inlineFailure` makes it a message.
   */
  follow(
    app: string,
    id: string,
    signal: AbortSignal,
    inlineFailure?: boolean,
  ): AsyncGenerator<Progress, void>;
}

const keyOf = (app: string, id: string) => `${app} ${id}`;

export function createProgressLog(files: ProgressFiles): ProgressLog {
  const running = new Map<string, Watched<LoggedProgress>>();

  async function moveToDisk(key: string, watched: Watched<LoggedProgress>): Promise<void> {
    const log = watched.get();
    await files.save(key, { messages: messagesAfter(log, 0), ...log.end });
    if (running.get(key) === watched) running.delete(key);
  }

  return {
    withProgressLog: (operation) =>
      async function* (request, call) {
        if (request.planOnly) return yield* operation(request, call);
        const requestId = requestIdOf(request.requestId);
        const log: LoggedProgress = { newest: new Map(), output: [], count: 0 };
        const watched = createWatched(log);
        let key: string | undefined;
        let error: CoveyError | undefined;
        try {
          for await (const progress of operation({ ...request, requestId }, call)) {
            addMessage(log, progress);
            watched.set(log);
            // The build precedes the plan. A repeated request has neither, so it does not replace the
            // progress of the original request.
            const app = progress.plan?.app || (key === undefined && progress.step && requestedAppOf(request));
            if (app) {
              if (key !== undefined) running.delete(key);
              key = keyOf(app, requestId);
              running.set(key, watched);
            }
            yield progress;
          }
        } catch (thrown) {
          error = asCoveyError(thrown);
          throw thrown;
        } finally {
          watched.set({ ...log, end: { error } });
          if (key !== undefined) await moveToDisk(key, watched);
        }
      },
    follow: async function* (app, id, signal, inlineFailure = false) {
      const watched = running.get(keyOf(app, id));
      const error = yield* watched ? followRunning(watched, signal) : replayFinished(files, app, id);
      if (!error) return;
      if (!inlineFailure) throw error;
      yield { failure: { code: error.code, message: error.message, hint: error.hint ?? '' } };
    },
  };
}

/** Yields the messages of an operation, and returns its error. */
type Replay = AsyncGenerator<Progress, CoveyError | undefined>;

async function* replayFinished(files: ProgressFiles, app: string, id: string): Replay {
  const finished = await files.load(keyOf(app, id));
  if (!finished) {
    throw new CoveyError('not-found', `This peer has no step details for operation ${id}.`, {
      hint: `Run \`covey app history ${app}\` to see its outcome.`,
    });
  }
  yield* finished.messages;
  return finished.error;
}

async function* followRunning(watched: Watched<LoggedProgress>, signal: AbortSignal): Replay {
  let sentCount = 0;
  for await (const log of watched.changes(signal)) {
    const fresh = messagesAfter(log, sentCount);
    sentCount = log.count;
    yield* fresh;
    if (log.end) return log.end.error;
    await sleep(BATCH_INTERVAL_MS, signal);
  }
  return undefined;
}

/** Streams the progress of any operation from its coordinator. */
export function stepsHandler(deps: Pick<ClusterContext, 'kv' | 'peer'>): RpcHandlers['Cluster']['Steps'] {
  return async function* ({ app, id, inlineFailure }, { signal }) {
    yield* deps
      .peer(await coordinatorOf(deps, app, id, signal))
      .Steps({ app, id, inlineFailure }, { signal, idle: 'never' });
  };
}

async function coordinatorOf(
  { kv }: Pick<ClusterContext, 'kv'>,
  app: string,
  id: string,
  signal: AbortSignal,
): Promise<string> {
  const history = await loadHistory(kv, app, signal);
  const finished = history?.findLast((each) => each.id === id);
  if (finished) return finished.coordinator;
  const lock = await kv.get(lockKey(app), { signal });
  const holder = lock?.session === undefined ? undefined : parseLockHolder(lock.value);
  if (holder?.requestId === id) return holder.node;
  throw new CoveyError('not-found', `There is no operation ${id} on ${app}.`, {
    hint: `Run \`covey app history ${app}\` to list the recent operations.`,
  });
}
