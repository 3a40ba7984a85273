import type { HostNeeds } from '../../../app/definition/host-needs.ts';
import { projectOf } from '../../../app/identity.ts';
import { automaticFailoverOf } from '../../../app/protection-goal.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { type StandbyObstacle, standbyWarning, surveyResult } from '../../../engine/actions/survey.ts';
import type { BackgroundRunner } from '../../../engine/operations/background-preparation.ts';
import type { Plan } from '../../../engine/plan.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { singleLine } from '../../../lib/output-block.ts';

const TITLE = 'check that the app could fail over to this node';

const surveyOf = (name: string) =>
  ({ kind: 'survey', name, project: projectOf(name), volumes: [] as string[], replicas: false }) as const;

/**
 * Returns why a node would refuse the app's failover if it were the slave. An older peer reports nothing.
 * @param needs can be omitted if the node has the app's release
 */
export async function checkProposedSlave(
  runner: Pick<BackgroundRunner, 'prepare'>,
  slave: string,
  { name, record, needs }: NamedRecord & { needs?: HostNeeds | undefined },
): Promise<StandbyObstacle | undefined> {
  const proposed = { record: JSON.stringify({ ...record, slave }), ...(needs && { needs }) };
  const result = await runner.prepare(slave, TITLE, { ...surveyOf(name), standby: { proposed } });
  return surveyResult.parse(result).proposalObstacle;
}

/**
 * Adds a warning to the plan of a dry run if the record's slave would refuse a failover.
 * @param needs can be omitted for the running release, which the master then describes
 */
export async function withSlaveWarning(
  runner: Pick<BackgroundRunner, 'prepare'>,
  plan: Plan,
  { name, record, needs }: NamedRecord & { needs?: HostNeeds | undefined },
  signal: AbortSignal,
): Promise<Plan> {
  const { master, slave } = record;
  if (slave === null || !automaticFailoverOf(record)) return plan;
  const readFromMaster = async () => {
    const action = { ...surveyOf(name), releaseNeeds: true };
    return surveyResult.parse(await runner.prepare(master, 'read the needs of the release', action))
      .releaseNeeds;
  };
  let obstacle: StandbyObstacle | undefined;
  try {
    obstacle = await checkProposedSlave(runner, slave, {
      name,
      record,
      needs: needs ?? (await readFromMaster()),
    });
  } catch (thrown) {
    signal.throwIfAborted();
    // The operation itself does not need this check, so its plan must not fail either.
    const cause = singleLine(`the check of the slave ${slave} failed: ${asCoveyError(thrown).message}`);
    obstacle = { cause, fix: `Run \`covey node doctor ${slave}\`.` };
  }
  return obstacle ? { ...plan, warnings: [...plan.warnings, standbyWarning(slave, obstacle)] } : plan;
}

/**
 * Repeats a choice of nodes until its slave could take the app over. Only the chosen nodes are checked.
 * @param choose avoids the given nodes as the slave, unless there is no better one
 */
export async function chooseWithReadySlave<Choice extends { slave: string }>(
  choose: (blockedSlaves: readonly string[]) => Choice,
  isBlocked: (choice: Choice) => Promise<boolean>,
): Promise<Choice> {
  const blockedSlaves: string[] = [];
  for (;;) {
    const choice = choose(blockedSlaves);
    if (!choice.slave || blockedSlaves.includes(choice.slave) || !(await isBlocked(choice))) return choice;
    blockedSlaves.push(choice.slave);
  }
}

/** Adds the check of the slave to a deploy's last steps, which run in parallel after the commit. */
export function withSlaveCheck(plan: Plan, { name, record }: NamedRecord, live: readonly string[]): Plan {
  const { slave: node } = record;
  if (node === null || !live.includes(node) || !automaticFailoverOf(record)) return plan;
  const action = { ...surveyOf(name), standby: {} };
  const step = { id: `survey-standby@${node}`, node, title: TITLE, afterCommit: true, action };
  const last = plan.steps.at(-1)?.id ?? '';
  return {
    ...plan,
    steps: [...plan.steps, step],
    parallel: (plan.parallel ?? []).map((ids) => (ids.includes(last) ? [...ids, step.id] : ids)),
  };
}
