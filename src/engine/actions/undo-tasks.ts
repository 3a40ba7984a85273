// One-shot tasks, such as migrations, in the undo of a deploy. The previous release's tasks do not run
// again: restored volumes already have their results, and any other data may have a newer schema.

import { attachedServicesOf } from '../../app/changes/model-changes.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { taskServicesOf } from '../../docker/compose/start-conditions.ts';
import { type Container, isCompletedTask } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { shellQuote } from '../../lib/shell-quote.ts';

function outcomeOf({ state, exitCode }: Container): string {
  if (state === 'running' || state === 'paused') return 'interrupted';
  return exitCode === 0 ? 'completed' : 'failed';
}

/** Returns the remark of an undo about the one-shot tasks that a release has started, such as migrations. */
export async function taskRemarks(
  engine: Pick<Engine, 'containers'>,
  { folder, project }: { folder: string; project: string },
  signal: AbortSignal,
): Promise<string[]> {
  const awaited = taskServicesOf(await readPinnedModel(folder));
  const tasks = (await engine.containers({ project, signal }))
    .filter(({ workingDir, state, oneOff }) => workingDir === folder && state !== 'created' && !oneOff)
    .filter((each) => awaited.includes(each.service) || isCompletedTask(each))
    .map((each) => `${each.service} (${outcomeOf(each)})`);
  return tasks.length === 0 ? [] : [`had run the ${listTasks(tasks)}`];
}

const listTasks = (tasks: readonly string[]): string =>
  `${tasks.length > 1 ? 'tasks' : 'task'} ${tasks.join(', ')}`;

/**
 * Returns the services of a release that an undo neither starts nor creates. The node would start a
 * container that has only been created.
 * @param finished the services that had finished before the deploy. If undefined, all tasks run.
 */
export async function findSkippedTasks(
  folder: string,
  finished: readonly string[] | undefined,
): Promise<string[]> {
  if (finished === undefined) return [];
  const model = await readPinnedModel(folder);
  // Docker needs the container of a service that another one names in `volumes_from`.
  const attached = Object.values(model?.services ?? {}).flatMap(attachedServicesOf);
  return [...new Set([...finished, ...taskServicesOf(model)])].filter((task) => !attached.includes(task));
}

export function skippedTaskRemarks(app: string, skipped: readonly string[]): string[] {
  if (skipped.length === 0) return [];
  return [
    `did not run the ${listTasks(skipped)} of the previous release again. If the app needs that, run \`covey restart ${shellQuote(app)}\``,
  ];
}
