import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { Widening } from './change.ts';

/** Returns a warning for each entrance that stays closed, with the way to open it. */
export const keptClosedWarnings = (app: string, closed: readonly Widening[]): Problem[] =>
  [...Map.groupBy(closed, ({ entrance }) => entrance).values()].flatMap((each) =>
    keptClosedWarning(app, each),
  );

const REASONS: Record<Widening['cause'], string> = {
  restricted: 'it would admit clients that the service rejects now',
  closed: 'that way to the service was closed before',
  private: "it would lead past the rules of the app's sites",
  database: 'it seems to be a database port',
  allowlist:
    "its clients would not pass through HAProxy, which enforces the allowlist of the container's port",
};

/** @param widenings those of one entrance */
function keptClosedWarning(app: string, widenings: readonly Widening[]): Problem[] {
  const [first] = widenings;
  if (first === undefined) return [];
  const { entrance, cause, rulePort } = first;
  const name = widenings.length === 1 ? first.name : entrance.name;
  const publishing = widenings.length === 1 ? `--publish ${first.port}` : `--open ${name}`;
  const fix = entrance.site
    ? `To serve it, run \`covey domain add ${app} ${shellQuote(name)}\`.`
    : cause === 'allowlist'
      ? `To open it to everyone, run \`covey domain unprotect ${app} ${shellQuote(String(rulePort))}\`, and deploy with \`${publishing}\`.`
      : `To open it, deploy with \`${publishing}\`.`;
  const subject = `${entrance.site ? 'The domain' : 'Port'} ${name} of service ${entrance.service}`;
  const message = `${subject} stays closed, because ${REASONS[cause]}.`;
  return [createWarning('entrance-kept-closed', { subject: name, message, fix })];
}
