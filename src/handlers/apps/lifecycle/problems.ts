import type { ExistingRecord } from '../../../cluster/records.ts';
import { statusProblem } from '../../../cluster/status-reasons.ts';
import type { Problem } from '../../../lib/problem.ts';

/** Returns a notice for each app whose import has not finished. A stopped app gets none. */
export function unfinishedImportNotices(apps: readonly ExistingRecord[]): Problem[] {
  return apps.flatMap(({ name: app, record: { importing } }) =>
    importing
      ? statusProblem('import-unfinished', {
          app,
          message: `The import of ${app} from ${importing.source} has not finished, so the app is stopped and is not backed up.`,
          fix: `If the import was interrupted, run the same \`covey app import\` again, or abandon it with \`covey app destroy ${app}\`.`,
        })
      : [],
  );
}
