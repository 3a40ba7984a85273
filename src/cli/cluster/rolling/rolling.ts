import type { Command } from 'commander';
import { z } from 'zod';
import { DAY_MS } from '../../../lib/durations.ts';
import { CoveyError } from '../../../lib/errors.ts';
import {
  maintainNode,
  type NodeMaintenance,
  nodeProgressSchema,
} from '../../../workflows/rolling/maintain-node.ts';
import { waitUntilClear } from '../../../workflows/rolling/readiness.ts';
import { EXIT_PROBLEMS } from '../../exit.ts';
import { isJson } from '../../options.ts';
import { print, printJson, sanitizeText } from '../../output.ts';
import { listClusterMembers, openClusterClient } from '../cluster-client.ts';
import { inspectNode, learnSshDestinations } from '../inventory.ts';
import { localState } from '../local-state.ts';
import { onAllMachines } from '../parallel.ts';
import { createSetupReporter } from '../reporter.ts';
import type { RollingJob, RollingNode } from './job.ts';
import { createRollingLock, type RollingLock } from './lock.ts';
import { planRolling, rollingPlanLines } from './plan.ts';

export interface RollingOptions {
  plan?: boolean;
  allowDowntime?: boolean;
  ssh?: string[];
  /** In seconds. */
  timeout: number;
}

const runSchema = z.object({
  command: z.string(),
  /** In Unix milliseconds. */
  savedAt: z.number(),
  finished: z.array(z.string()),
  current: nodeProgressSchema.optional(),
  checkpoint: z.string().optional(),
});
type RollingRun = z.output<typeof runSchema>;

const runFile = (cluster: string) => localState(cluster, 'rolling.json', runSchema);

interface RollingContext extends Pick<NodeMaintenance, 'allowsDowntime' | 'timeoutMs' | 'signal'> {
  calls: Awaited<ReturnType<typeof openClusterClient>>;
  run: RollingRun;
  json: boolean;
}

const SSH_HINT = 'To reach a node at another SSH destination, pass `--ssh USER@HOST`.';

/** Runs a job on one node after the other. Stops at the first fault, and resumes when it is repeated. */
export async function runRolling(
  job: RollingJob,
  options: RollingOptions,
  command: Command,
  signal: AbortSignal,
): Promise<void> {
  const json = isJson(command);
  const { note } = createSetupReporter(json);
  const calls = await openClusterClient(command);
  await learnSshDestinations(calls, options.ssh ?? [], signal);
  const run = await loadRun(calls.cluster, job.command);
  const context = {
    calls,
    run,
    json,
    signal,
    allowsDowntime: options.allowDowntime === true,
    timeoutMs: options.timeout * 1000,
  };
  if (run.current) note(`An earlier run stopped at ${run.current.node}, which comes first.`);
  // That node may still be rebooting.
  if (run.current && !options.plan)
    await waitUntilClear(() => inspectNodes(context).then(() => []), { ...context, report: note });
  const all = await inspectNodes(context);
  const resumed = all.filter(({ node }) => node.name === run.current?.node);
  const pending = [
    ...new Set([
      ...resumed,
      ...all.filter((each) => job.isNeeded(each, run.finished.includes(each.node.name))),
    ]),
  ];
  const lock = createRollingLock(
    all.slice(0, 2).map(({ machine }) => machine.target),
    signal,
  );
  try {
    if (!options.plan) await lock.acquire();
    const plan = await planRolling(job, { ...context, all, pending, isResumed: resumed.length > 0 }, signal);
    const problemLines = options.plan ? plan.problems.map((problem) => `problem: ${problem}`) : [];
    if (json) printJson(plan);
    else for (const line of [...rollingPlanLines(plan), ...problemLines]) print(sanitizeText(line));
    if (pending.length === 0) note(`No node needs \`covey cluster ${job.command}\`.`);
    if (problemLines.length > 0) process.exitCode = EXIT_PROBLEMS;
    if (options.plan) return;
    assertNoProblems(job, plan.problems);
    for (const target of pending) await runOnNode(job, { target, all, lock }, context);
    await runFile(calls.cluster).remove();
    if (pending.length > 0) note(`Finished \`covey cluster ${job.command}\` on all nodes.`);
  } finally {
    lock.release();
  }
}

/** Returns the progress of an interrupted run, or that of a new one. */
async function loadRun(cluster: string, command: string): Promise<RollingRun> {
  const file = runFile(cluster);
  const saved = await file.read();
  // Nodes that were rebooted more than a day ago may need newer updates.
  if (saved?.command === command)
    return Date.now() - saved.savedAt < DAY_MS ? saved : { ...saved, finished: [] };
  if (saved?.current === undefined) return { command, savedAt: Date.now(), finished: [] };
  const { node } = saved.current;
  throw new CoveyError('conflict', `\`covey cluster ${saved.command}\` was interrupted at ${node}.`, {
    hint: `Run that command again to finish it. To abandon it, delete ${file.path} and run \`covey node uncordon ${node}\`.`,
  });
}

/** Returns the cluster's members, sorted by name. */
async function inspectNodes({ calls, signal }: RollingContext): Promise<RollingNode[]> {
  const members = (await listClusterMembers(calls, signal)).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return onAllMachines(members, async (node) => ({
    node,
    ...(await inspectNode(calls, node, SSH_HINT, signal)),
  }));
}

function assertNoProblems({ command }: RollingJob, problems: readonly string[]): void {
  if (problems.length === 0) return;
  throw new CoveyError('refused', `Cannot run \`covey cluster ${command}\`:\n  ${problems.join('\n  ')}`, {
    hint: 'Nothing was changed. Fix these problems, then run the command again.',
  });
}

async function runOnNode(
  job: RollingJob,
  { target, all, lock }: { target: RollingNode; all: readonly RollingNode[]; lock: RollingLock },
  context: RollingContext,
): Promise<void> {
  const { calls, run, json } = context;
  const node = target.node.name;
  const save = (changes: Partial<RollingRun>) =>
    runFile(calls.cluster).write(Object.assign(run, changes, { savedAt: Date.now() }));
  // The node of the interrupted run may have been removed from the cluster.
  if (run.current?.node !== node) await save({ current: undefined, checkpoint: undefined });
  const reporter = createSetupReporter(json, node);
  const step: NodeMaintenance['step'] = (name, about, work) =>
    reporter.step({ name, about, isDone: false }, async (report) => {
      await lock.acquire();
      return work(report);
    });
  const jobContext = {
    ...context,
    target,
    all,
    step,
    checkpoint: run.checkpoint,
    saveCheckpoint: (checkpoint: string) => save({ checkpoint }),
  };
  await job.prepare?.(jobContext);
  await maintainNode({
    ...context,
    node,
    step,
    // An upgrade is needed again if the CLI has been replaced since the interrupted run.
    resumed: run.current && {
      ...run.current,
      isWorkDone: run.current.isWorkDone && !job.isNeeded(target, true),
    },
    save: (current) => save({ current }),
    work: (nodeState) => job.work({ ...jobContext, ...nodeState }),
  });
  await save({ finished: [...run.finished, node], current: undefined, checkpoint: undefined });
}
