import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { settingChangeText } from '../../src/lib/setting-changes.ts';

const CSV_COLUMNS: Readonly<Record<string, (operation: PastOperation) => string>> = {
  finished: ({ ended }) => new Date(ended).toISOString(),
  app: ({ app }) => app,
  operation: ({ operation, action, takeover }) => (takeover ? 'takeover' : action || operation),
  outcome: ({ outcome }) => outcome,
  user: ({ by }) => by,
  duration_ms: ({ begun, ended }) => String(ended - begun),
  from: ({ fromMaster }) => fromMaster,
  to: ({ toMaster }) => toMaster,
  commit: ({ gitCommit }) => gitCommit,
  id: ({ id }) => id,
  error: ({ errorMessage }) => errorMessage,
  details: ({ output, changes }) => [...changes.map(settingChangeText), output].filter(Boolean).join('\n'),
};

/** The apostrophe prevents a spreadsheet from running an app's output as a formula. */
const quoteCell = (text: string): string => `"${text.replace(/^(?=\s*[=+@-])/, "'").replaceAll('"', '""')}"`;

/** Formats operations as CSV (RFC 4180), with times in UTC. */
export function formatActivityCsv(operations: readonly PastOperation[]): string {
  const rows = operations.map((each) => Object.values(CSV_COLUMNS).map((read) => quoteCell(read(each))));
  return [Object.keys(CSV_COLUMNS), ...rows].map((cells) => `${cells.join(',')}\r\n`).join('');
}
