import { AsyncLocalStorage } from 'node:async_hooks';
import { basename } from 'node:path';
import { projectOf } from '../../../app/identity.ts';
import { isManagedContainer } from '../../../app/plain-project.ts';
import { type AppRecord, deployDirectory } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { hasExited } from '../../../docker/containers.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import type { LogLine } from '../../../docker/log-lines.ts';
import type { RemovalHook, RemovalTarget } from '../../../docker/removal-hook.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { appOfReleaseName } from '../../../lib/release-names.ts';
import { sleep, yieldToEventLoop } from '../../../lib/sleep.ts';
import { attributeContainer, type RemovingOperation } from './attribution.ts';
import { loadReleaseRedactor, type RedactorDeps, type ReleaseRedactor } from './release-redactor.ts';
import { SAVED_LOG_LIMITS, type SavedContainer, type SavedLine } from './saved-log.ts';
import type { SavedLogStore } from './store.ts';

/** The longest delay of one step, during which requests may be held. Reading continues after it. */
const STEP_DELAY_LIMIT_MS = 2_000;

/** The same for removals for which no request waits. */
const CLEANUP_DELAY_LIMIT_MS = 10_000;
const CLEANUP_STEPS = ['clear', 'retire', 'rename-finish'];

const READ_TIMEOUT_MS = 30_000;

/** The steps that start the release in their `folder`. */
const LAUNCH_STEPS = ['start', 'script', 'beside', 'resume', 'restart'];

/** The steps that replace the secret files before they recreate containers. */
const SECRET_REFRESH_STEPS = ['resume', 'restart'];

export interface LogSaverDeps extends RedactorDeps, Pick<ClusterContext, 'logger' | 'deployRoot'> {
  engine: Pick<Engine, 'containers' | 'logLines'>;
  store: Pick<SavedLogStore, 'add'>;
  /** Returns the app's record from this node's memory. */
  recordOf(app: string): AppRecord | undefined;
  /** Returns a container from this node's memory. */
  findContainer(id: string): Container | undefined;
}

interface StepCall {
  app: string;
  operation: string;
  action: { kind: string; folder?: string; project?: string };
  undoes: boolean;
}

type Operation = RemovingOperation & { record: AppRecord | undefined };

/** The step in which containers are removed, or a removal outside an operation. */
interface Scope {
  app: string;
  project: string;
  kind?: string;
  operation?: Operation;
  undoes: boolean;
  remainingDelayMs: number;
  /** The stopped containers that have been read in this step. */
  readIds: Set<string>;
  /** Hides the secrets that the containers had when the step started. */
  initialRedactor?: Promise<ReleaseRedactor | undefined>;
}

/** Saves the end of containers' logs before their removal. A failure is only logged. */
export interface LogSaver {
  /** Runs or undoes a step, and attributes the removals in it to its operation. */
  aroundStep<T>(step: StepCall, work: () => Promise<T>): Promise<T>;
  beforeRemoval: RemovalHook;
  /** Resolves when the logs that have been read so far are on disk. */
  flushed(): Promise<void>;
}

export function createLogSaver(deps: LogSaverDeps): LogSaver {
  const { engine, store, deployRoot, logger } = deps;
  const scopes = new AsyncLocalStorage<Scope>();
  /** The latest operation of each app. */
  const operations = new Map<string, Operation>();
  const pending = new Set<Promise<void>>();

  function inBackground({ app }: Scope, work: Promise<unknown>): Promise<void> {
    const tracked: Promise<void> = work
      .catch((thrown) => logger.warn({ app }, `Cannot save container logs: ${asCoveyError(thrown).message}`))
      .then(() => void pending.delete(tracked));
    pending.add(tracked);
    return tracked;
  }

  async function waitWithinLimit(scope: Scope, work: Promise<unknown>): Promise<void> {
    const startedAt = performance.now();
    const finished = new AbortController();
    await Promise.race([inBackground(scope, work), sleep(scope.remainingDelayMs, finished.signal)]);
    finished.abort();
    scope.remainingDelayMs = Math.max(0, scope.remainingDelayMs - (performance.now() - startedAt));
  }

  const loadRedactor = ({ app, project }: Scope, dir: string) =>
    loadReleaseRedactor(deps, { app, project, dir }, AbortSignal.timeout(READ_TIMEOUT_MS));

  /** Combines the redactors of all releases whose values the containers may have printed. */
  async function redactorFor(scope: Scope, containers: readonly Container[], failed: boolean) {
    const { record, launch } = scope.operation ?? {};
    const own = failed ? launch?.dir : record && deployDirectory(deployRoot, scope.app, record);
    const dirs = new Set([...(own ? [own] : []), ...containers.map(({ workingDir }) => workingDir)]);
    const loading = [...dirs].map((dir) => loadRedactor(scope, dir));
    const found = (await Promise.all([...loading, scope.initialRedactor])).filter(
      (each) => each !== undefined,
    );
    if (found.length === 0) return undefined;
    const redact = (text: string) => found.reduce((rest, each) => each.redact(rest), text);
    return { owner: found[0]?.owner, redact };
  }

  /** Resolves when the containers may be removed. Redacting and writing continue afterwards. */
  async function save(scope: Scope, target: RemovalTarget): Promise<void> {
    const { app, project, operation, undoes } = scope;
    const signal = AbortSignal.timeout(READ_TIMEOUT_MS);
    const existing = await engine.containers({ project, signal });
    const selected = existing.flatMap((container) => {
      const isOwn = !container.oneOff && isManagedContainer(container, deployRoot);
      if (!isOwn || scope.readIds.has(container.id) || !isAffected(container, target, scope)) return [];
      const attribution = attributeContainer(container, operation, undoes);
      return attribution ? [{ ...attribution, container }] : [];
    });
    for (const { container } of selected) if (hasExited(container)) scope.readIds.add(container.id);
    const groups = Map.groupBy(selected, ({ release, failed }) => `${failed} ${release}`);
    const reading = [...groups.values()].map(async (group) => {
      const { release = '', failed = false } = group[0] ?? {};
      const containers = group.map(({ container }) => container);
      // Earlier lines of a container that compose has kept belong to the release before.
      const since = failed ? operation?.launch?.at : undefined;
      const [tails, redactor] = await Promise.all([
        Promise.all(containers.map((each) => readContainerTail(engine, each, { since, signal }))),
        redactorFor(scope, containers, failed).catch(asCoveyError),
      ]);
      const write = async () => {
        await yieldToEventLoop();
        const owner = redactor instanceof Error ? undefined : redactor?.owner;
        const log = {
          release,
          failed,
          operation: operation?.id ?? '',
          owner: owner ?? (operation?.record ?? deps.recordOf(app))?.owner ?? '',
          savedAt: Date.now(),
          containers: tails.map((tail) => withoutSecrets(tail, redactor)),
        };
        await store.add(app, log, new Set(existing.map(({ id }) => id)));
      };
      void inBackground(scope, write());
    });
    await Promise.all(reading);
  }

  /** Returns the scope of a removal outside an operation, or undefined if it concerns no app. */
  function scopeOutsideSteps(target: RemovalTarget): Scope | undefined {
    const { project, workingDir = '' } =
      'id' in target ? (deps.findContainer(target.id) ?? {}) : { ...target, workingDir: target.dir };
    const app = appOfReleaseName(basename(workingDir));
    if (app === undefined || projectOf(app) !== project) return undefined;
    const remainingDelayMs = 'id' in target ? CLEANUP_DELAY_LIMIT_MS : STEP_DELAY_LIMIT_MS;
    return { app, project, undoes: false, remainingDelayMs, readIds: new Set() };
  }

  function operationOf({ app, operation: id }: StepCall): Operation {
    const latest = operations.get(app);
    const operation = latest?.id === id ? latest : { id, record: deps.recordOf(app) };
    operations.set(app, operation);
    return operation;
  }

  return {
    async aroundStep(step, work) {
      const { app, undoes } = step;
      const { kind, folder: dir, project = projectOf(app) } = step.action;
      const operation = operationOf(step);
      const remainingDelayMs = CLEANUP_STEPS.includes(kind) ? CLEANUP_DELAY_LIMIT_MS : STEP_DELAY_LIMIT_MS;
      const scope: Scope = { app, project, kind, operation, undoes, remainingDelayMs, readIds: new Set() };
      if (dir !== undefined && LAUNCH_STEPS.includes(kind)) {
        if (SECRET_REFRESH_STEPS.includes(kind)) {
          scope.initialRedactor = loadRedactor(scope, dir);
          await waitWithinLimit(scope, scope.initialRedactor);
        }
        // A script may run compose itself.
        if (kind === 'script' && !undoes) await waitWithinLimit(scope, save(scope, { project, dir }));
        operation.launch ??= undoes ? { dir } : { dir, at: Date.now() };
      }
      return scopes.run(scope, work);
    },

    async beforeRemoval(target) {
      const scope = scopes.getStore() ?? scopeOutsideSteps(target);
      if (scope === undefined || ('id' in target && scope.readIds.has(target.id))) return;
      await waitWithinLimit(scope, save(scope, target));
      // The lines of the shutdown, earlier in the same step, are not those of a failed start.
      const launch = scope.operation?.launch;
      if (launch && scope.kind === 'restart' && !scope.undoes) launch.at = Date.now();
    },

    async flushed() {
      // A read that is in progress adds its write afterwards.
      await Promise.all(pending);
      await Promise.all(pending);
    },
  };
}

/** Containers are removed one by one, so the first removal reads all stopped ones in parallel. */
function isAffected(container: Container, target: RemovalTarget, { operation }: Scope): boolean {
  if ('id' in target) return container.id === target.id || hasExited(container);
  // Outside an operation, compose only recreates the containers of another release.
  return operation !== undefined || container.workingDir !== target.dir;
}

/** If the secrets are unknown, no line is saved. */
function withoutSecrets(tail: SavedContainer, redactor: ReleaseRedactor | Error | undefined): SavedContainer {
  if (redactor !== undefined && !(redactor instanceof Error))
    return { ...tail, lines: redactLines(tail.lines, redactor.redact) };
  const reason = redactor?.message ?? 'The release directory no longer exists.';
  return { ...tail, lines: [], problem: `Cannot remove the values of secrets from the log: ${reason}` };
}

/**
 * Reads the last lines of a container. Docker splits long lines, and they are joined here, so that
 * no secret is split. An error is returned as `problem`, with the lines that were read before it.
 * @param since in Unix milliseconds
 */
async function readContainerTail(
  engine: Pick<Engine, 'logLines'>,
  { id, name, service }: Container,
  { since, signal }: { since: number | undefined; signal: AbortSignal },
): Promise<SavedContainer> {
  const entries: (Pick<LogLine, 'time' | 'stream'> & { fragments: Buffer[] })[] = [];
  const unfinished = new Map<string, Buffer[]>();
  const range = { tail: SAVED_LOG_LIMITS.containerLines, since: since && since * 1_000 };
  const options = { ...range, follow: false, name, signal };
  let problem: string | undefined;
  try {
    for await (const { time, stream, line, partial } of engine.logLines(id, options)) {
      const fragments = unfinished.get(stream) ?? [];
      if (fragments.length === 0) entries.push({ time, stream, fragments });
      fragments.push(line);
      unfinished.set(stream, partial ? fragments : []);
    }
  } catch (thrown) {
    problem = asCoveyError(thrown).message;
  }
  const lines = entries.map(({ fragments, ...entry }) => ({
    ...entry,
    text: Buffer.concat(fragments).toString(),
  }));
  return { id, name, service, lines, problem };
}

/** Redacts each line, and then shortens it. The other order could leave a part of a secret. */
function redactLines(lines: readonly SavedLine[], redact: (text: string) => string): SavedLine[] {
  const { lineCharacters } = SAVED_LOG_LIMITS;
  return lines.map((line) => {
    const text = redact(line.text);
    return { ...line, text: text.length > lineCharacters ? `${text.slice(0, lineCharacters)}…` : text };
  });
}
