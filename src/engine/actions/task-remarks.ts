import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { taskServicesOf } from '../../docker/compose/start-conditions.ts';
import { type Container, isCompletedTask } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';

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
  return tasks.length === 0 ? [] : [`had run the ${tasks.length > 1 ? 'tasks' : 'task'} ${tasks.join(', ')}`];
}
