import type { Problem } from '../../src/lib/problem.ts';
import { Alert } from '../ui/alert.tsx';
import { InlineCode } from '../ui/inline-code.tsx';

type Warning = Pick<Problem, 'reason' | 'message' | 'fix'>;

export const warningsIn = (reply?: { warningDetails?: Warning[] } | null): Warning[] =>
  reply?.warningDetails ?? [];

/** Shows each message once. Warnings with the same reason and fix are followed by that fix. */
export function Warnings({ warnings }: { warnings: readonly Warning[] }) {
  const groups = new Map<string, { messages: Set<string>; fix: string }>();
  for (const { reason, message, fix = '' } of warnings) {
    const key = `${reason} ${fix}`;
    groups.set(key, { messages: (groups.get(key)?.messages ?? new Set<string>()).add(message), fix });
  }
  return (
    <>
      {[...groups].map(([key, { messages, fix }]) => (
        <Alert key={key} tone="warn" title={<InlineCode text={[...messages].join('\n')} />}>
          {fix && (
            <p class="muted">
              <InlineCode text={fix} />
            </p>
          )}
        </Alert>
      ))}
    </>
  );
}
