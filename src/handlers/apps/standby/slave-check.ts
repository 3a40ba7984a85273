import type { HostNeeds } from '../../../app/definition/host-needs.ts';
import { automaticFailoverOf } from '../../../app/protection-goal.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { type StandbyObstacle, standbyWarning, surveyResult } from '../../../engine/actions/survey.ts';
import type { BackgroundRunner } from '../../../engine/operations/background-preparation.ts';
import { emptySurveyOf, SLAVE_CHECK_TITLE } from '../../../engine/planner/release-steps.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { singleLine } from '../../../lib/output-block.ts';
import type { Problem } from '../../../lib/problem.ts';

/**
 * Returns why a node would refuse the app's failover if it were the slave.
 * @param needs can be omitted if the node has the app's release
 */
export async function checkProposedSlave(
  runner: Pick<BackgroundRunner, 'prepare'>,
  slave: string,
  { name, record, needs }: NamedRecord & { needs?: HostNeeds | undefined },
): Promise<StandbyObstacle | undefined> {
  const proposed = { record: JSON.stringify({ ...record, slave }), ...(needs && { needs }) };
  const result = await runner.prepare(slave, SLAVE_CHECK_TITLE, {
    ...emptySurveyOf(name),
    standby: { proposed },
  });
  return surveyResult.parse(result).proposalObstacle;
}

/**
 * Returns a warning for the plan of a dry run if the record's slave would refuse a failover.
 * @param needs can be omitted for the running release, which the master then describes
 */
export async function blockedSlaveWarnings(
  runner: Pick<BackgroundRunner, 'prepare'>,
  { name, record, needs }: NamedRecord & { needs?: HostNeeds | undefined },
  signal: AbortSignal,
): Promise<Problem[]> {
  const { master, slave } = record;
  if (slave === null || !automaticFailoverOf(record)) return [];
  const readFromMaster = async () => {
    const action = { ...emptySurveyOf(name), releaseNeeds: true };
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
    const cause = singleLine(`the check of the replica ${slave} failed: ${asCoveyError(thrown).message}`);
    obstacle = { cause, fix: `Run \`covey node doctor ${slave}\`.` };
  }
  return obstacle ? [standbyWarning(slave, obstacle)] : [];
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
