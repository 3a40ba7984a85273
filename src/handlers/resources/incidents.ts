// Remembers the crashes, memory kills and process shortages of this node's apps, and reports them as findings.
import type { ContainerExit } from '../../docker/exits.ts';
import type { AppFinding } from '../../lib/check.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { type AppContainer, type ResourceSample, usageByApp } from './meter.ts';

/** A problem ends once its cause has not occurred for this long, so a recurring one alerts once. */
const QUIET_MS = 15 * MINUTE_MS;

const CRASHES_FOR_LOOP = 3;

/** The node is short of tasks above `node` of its limit. An app is the cause if it has `app` of those in use. */
const TASK_SHARES = { node: 0.9, app: 0.25 };

export interface Incidents {
  noteExit(exit: ContainerExit): void;
  /** The watchdog has killed a process of the container. */
  noteMemoryKill(id: string): void;
  noteSample(sample: ResourceSample): void;
  findings(containers: readonly AppContainer[]): AppFinding[];
}

/** A deploy replaces the container, and with it this history. */
interface ContainerHistory {
  crashes: { at: number; exitCode: number }[];
  hasMemoryLimit?: boolean;
  memoryKill?: { at: number; isOwnLimit: boolean };
  taskShortage?: { at: number; tasks: number; isOwnLimit: boolean };
}

export function createIncidents(now: () => number = () => performance.now()): Incidents {
  const histories = new Map<string, ContainerHistory>();
  const historyOf = (id: string) => histories.getOrInsertComputed(id, () => ({ crashes: [] }));
  const isRecent = (event: { at: number } | undefined) => event !== undefined && now() - event.at < QUIET_MS;

  function noteKernelKill(id: string): void {
    const history = historyOf(id);
    history.memoryKill = { at: now(), isOwnLimit: history.hasMemoryLimit ?? false };
  }

  function findingsOf({ id, app, service, state, restarts }: AppContainer): AppFinding[] {
    const { crashes = [], memoryKill, taskShortage } = histories.get(id) ?? {};
    const fields = { app, subject: service, state: 'error' } as const;
    const subject = `service ${service} of ${app}`;
    const setLimit = (key: string) => `\`covey app set ${shellQuote(app)} 'limits={${key}}'\``;
    const findings: AppFinding[] = [];
    if (memoryKill && isRecent(memoryKill))
      findings.push({
        ...fields,
        reason: 'out-of-memory',
        found: `a process of ${subject} was killed, because ${memoryKill.isOwnLimit ? 'it reached its memory limit' : 'the node ran out of memory'}`,
        hint: `Compare the apps with \`covey top\`, and ${memoryKill.isOwnLimit ? 'raise the limit' : 'limit this one'} with ${setLimit('memory: SIZE')}.`,
      });
    if (taskShortage && isRecent(taskShortage))
      findings.push({
        ...fields,
        reason: 'out-of-processes',
        found: `${subject} had ${taskShortage.tasks} processes and threads, ${taskShortage.isOwnLimit ? 'which is its limit' : 'and the node could hardly start more'}`,
        hint: `Run \`covey restart ${shellQuote(app)}\`, and ${taskShortage.isOwnLimit ? 'raise the limit' : 'set a limit'} with ${setLimit('processes: COUNT')}.`,
      });
    const last = crashes.at(-1);
    // A stop also ends with an error status, but Docker counts only its own restarts.
    const count = Math.min(restarts, crashes.length);
    const isRetried = state === 'running' || state === 'restarting';
    if (isRetried && isRecent(last) && count >= CRASHES_FOR_LOOP)
      findings.push({
        ...fields,
        reason: 'crash-loop',
        found: `${subject} keeps crashing, most recently with status ${last?.exitCode}`,
        hint: `Run \`covey logs ${shellQuote(app)} ${shellQuote(service)}\` to find the cause.`,
      });
    return findings;
  }

  return {
    noteExit({ id, exitCode, isOutOfMemory }) {
      if (isOutOfMemory) noteKernelKill(id);
      // A worker may exit on purpose, so that Docker starts a fresh one.
      if (exitCode === 0) return;
      const history = historyOf(id);
      const earlier = isRecent(history.crashes.at(-1)) ? history.crashes : [];
      history.crashes = [...earlier, { at: now(), exitCode }].slice(-CRASHES_FOR_LOOP);
    },
    noteMemoryKill(id) {
      historyOf(id).memoryKill = { at: now(), isOwnLimit: false };
    },
    noteSample(sample) {
      const isNodeShort = sample.taskShare >= TASK_SHARES.node;
      const usage = usageByApp(sample);
      const most = Math.max(...[...usage.values()].map(({ tasks }) => tasks), sample.tasks * TASK_SHARES.app);
      const cause = sample.containers
        .filter(({ app }) => isNodeShort && usage.get(app)?.tasks === most)
        .toSorted((a, b) => b.tasks - a.tasks)[0];
      for (const { id, hasMemoryLimit, newOomKills, tasks, taskLimit } of sample.containers) {
        const history = historyOf(id);
        history.hasMemoryLimit = hasMemoryLimit;
        if (newOomKills > 0) noteKernelKill(id);
        if (tasks >= taskLimit || id === cause?.id)
          history.taskShortage = { at: now(), tasks, isOwnLimit: tasks >= taskLimit };
      }
    },
    findings(containers) {
      const ids = new Set(containers.map(({ id }) => id));
      for (const id of histories.keys()) if (!ids.has(id)) histories.delete(id);
      return containers.flatMap(findingsOf);
    },
  };
}
