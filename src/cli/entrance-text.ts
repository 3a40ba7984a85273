import type { Entrance__Output as Entrance } from '../generated/covey/v1/Entrance.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import { admittedText, entranceChangeTexts, entranceNameText, upstreamText } from '../lib/entrance-text.ts';
import { alignRows } from './output.ts';

/** Returns the name, the kind, the upstream and who is admitted. */
export const entranceRow = (entrance: Entrance): string[] => [
  entranceNameText(entrance),
  entrance.kind,
  upstreamText(entrance) || '-',
  admittedText(entrance),
];

/** Returns a line for each entrance that a plan adds, changes or removes, below a title. */
export function entranceChangeLines({ entrances }: Pick<Plan, 'entrances'>): string[] {
  const rows = (entrances?.changes ?? []).flatMap((change) => {
    const entrance = change.after ?? change.before;
    if (entrance === null) return [];
    const verb = change.before === null ? 'added' : change.after === null ? 'removed' : 'changed';
    const { upstream, admitted } = entranceChangeTexts(change);
    return [[verb, entranceNameText(entrance), entrance.kind, upstream, admitted]];
  });
  return rows.length === 0 ? [] : ['  Entrances:', ...alignRows(rows).map((line) => `    ${line}`)];
}

/** Whether every entrance is added by the plan, as for a new app. */
export const addsAllEntrances = ({ entrances }: Pick<Plan, 'entrances'>): boolean =>
  entrances?.changes.length === entrances?.after.length &&
  (entrances?.changes ?? []).every(({ before }) => before === null);
