import type { Delegator } from '../../access/delegation.ts';
import { delegatorOfFollow, type Follow } from '../../app/follow.ts';
import { deployCommandOf } from '../../app/suggested-commands.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { type AuthenticateDelegator, automaticCallerFor } from '../access/index.ts';

/**
 * Returns a problem for each app whose automatic deploys or scheduled updates run as a person who
 * may no longer deploy it. They are reported before a commit or an image is waiting.
 */
export function deniedAutomationProblems(
  apps: readonly ExistingRecord[],
  follows: ReadonlyMap<string, Follow>,
  authenticate: AuthenticateDelegator,
): Problem[] {
  return apps.flatMap((app) => {
    const { name, record } = app;
    const follow = follows.get(name);

    function problemsOf(subject: 'follow' | 'update', delegator: Delegator, title: string): Problem[] {
      try {
        automaticCallerFor(authenticate, delegator, record, subject);
        return [];
      } catch (thrown) {
        const { code, message, hint = '' } = asCoveyError(thrown);
        // The users are unknown only without Consul, which is a problem of its own.
        if (code === 'unavailable') return [];
        const command = takeOverCommand(app, subject === 'follow' && !follow?.declared);
        const takeOver = command ? `To run them with your own permissions, run \`${command}\`.` : '';
        return [
          statusProblem('automation-denied', {
            app: name,
            subject,
            message: `${title} of ${name} have stopped: ${message}`,
            fix: joinSentences([takeOver, hint].filter(Boolean)),
          }),
        ];
      }
    }

    const deploys = follow?.trials ? 'Automatic deploys and merge request previews' : 'Automatic deploys';
    return [
      ...(follow ? problemsOf('follow', delegatorOfFollow(follow), deploys) : []),
      ...(record.update && record.deployed_by
        ? problemsOf('update', record.deployed_by, 'Scheduled updates')
        : []),
    ];
  });
}

/** The automation in a compose file runs as the last deployer, or always as the app's tenant. */
function takeOverCommand({ name, record }: ExistingRecord, isEnabledByCommand: boolean): string | undefined {
  if (isEnabledByCommand) return `covey app follow on ${shellQuote(name)}`;
  if (record.owner) return undefined;
  return `${deployCommandOf(record)} --same-commit`;
}
