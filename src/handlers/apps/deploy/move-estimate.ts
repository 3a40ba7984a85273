import { expectedHold } from '../../../app/history.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { NodeSurvey } from '../../../engine/actions/survey.ts';
import { loadHistory } from '../../../engine/operations/log.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { surveyNode } from '../../../engine/operations/survey.ts';
import type { MoveEstimate } from '../../../engine/plan.ts';

/** Estimates the bytes that a move sends and how long it holds requests, for a dry run. */
export async function estimateMove(
  { kv }: Pick<ClusterContext, 'kv'>,
  operation: AppOperation,
  { old, record, survey }: { old: AppRecord; record: AppRecord; survey: NodeSurvey },
): Promise<MoveEstimate> {
  const { app: name, signal } = operation;
  const volumes = old.volumes.filter((volume) => record.volumes.includes(volume));
  const { states = {} } = survey;
  // An older peer reports neither its volume states nor the number of missing bytes.
  const lacks = survey.states && Object.fromEntries(volumes.map((volume) => [volume, states[volume] ?? []]));
  const title = 'estimate the amount of data to send';
  const sourceSurvey = lacks && (await surveyNode(old.master, { operation, name, volumes, title, lacks }));
  // The history only improves the estimate, so a failure to load it must not fail the plan.
  const history = await loadHistory(kv, name, signal).catch(() => undefined);
  return { bytes: sourceSurvey?.lacking, hold: expectedHold(history ?? [], true) };
}
