import { expectedHold } from '../../../app/history.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { Survey } from '../../../engine/actions/survey.ts';
import { loadHistory } from '../../../engine/operations/log.ts';
import type { Operation } from '../../../engine/operations/operation.ts';
import type { Expected } from '../../../engine/plan.ts';
import type { Deps } from '../../deps.ts';
import { lookAt } from '../look.ts';

/** What a move would take, for who asks before it. */
export async function expectedOf(
  { kv }: Pick<Deps, 'kv'>,
  operation: Operation,
  { old, record, survey }: { old: AppRecord; record: AppRecord; survey: Survey },
): Promise<Expected> {
  const { app: name, signal } = operation;
  const volumes = old.volumes.filter((volume) => record.volumes.includes(volume));
  const { states = {} } = survey;
  // A peer of an older version does not tell what it has, nor what is lacking.
  const lacks = survey.states && Object.fromEntries(volumes.map((volume) => [volume, states[volume] ?? []]));
  const title = 'estimate the amount of data to send';
  const found = lacks && (await lookAt(old.master, { operation, name, volumes, title, lacks }));
  const history = await loadHistory(kv, name, signal).catch(() => undefined); // no plan fails for it
  return { bytes: found?.lacking, hold: expectedHold(history ?? [], true) };
}
