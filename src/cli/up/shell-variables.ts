import type { AppSummary } from '../../app/settings/summary.ts';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { LocalVariables } from './local-variables.ts';

/** Compose reads these from the shell, even if the project does not mention them. */
const SELECTING_VARIABLES = ['COMPOSE_FILE', 'COMPOSE_PROFILES'];

/** Warns about the exported variables that `docker compose up` would use and covey does not. */
export function ignoredShellWarnings(
  summary: Pick<AppSummary, 'usedVariables' | 'missingVariables'> | undefined,
  { known, standIns }: Pick<LocalVariables, 'known' | 'standIns'>,
  shell: Readonly<Record<string, string | undefined>> = loadFullEnvironment(),
): Problem[] {
  if (summary === undefined) return [];
  // A missing variable is already a problem, and only the cluster has the value of a stand-in.
  const skipped = [...summary.missingVariables, ...standIns.map(({ name }) => name)];
  const values = new Map(known.map(({ name, value }) => [name, value]));
  const names = [...new Set([...summary.usedVariables, ...SELECTING_VARIABLES])].filter(
    (name) => Object.hasOwn(shell, name) && shell[name] !== values.get(name) && !skipped.includes(name),
  );
  if (names.length === 0) return [];
  return [
    createWarning('shell-variable-ignored', {
      subject: names.join(', '),
      message: `Unlike Compose, covey does not use these variables of your shell: ${names.join(', ')}.`,
      fix: `To use them, add \`${names.map((name) => `--env ${name}`).join(' ')}\`.`,
    }),
  ];
}
