import type { AppVariable } from '../../../app/settings/variables.ts';
import { CoveyError } from '../../../lib/errors.ts';

/** Shorter values, such as `true` or `8080`, occur in any output by chance. */
const MIN_REDACTED_LENGTH = 6;

/**
 * Returns a function that replaces each value in a program's output with `${NAME}`.
 * @param publicNames names that users see anyway. A value such as `postgres` must not garble them.
 */
export function createValueRedactor(
  variables: readonly AppVariable[],
  publicNames: readonly string[],
): (text: string) => string {
  // Output is processed line by line, and compose quotes a value in its errors.
  const names = new Map(
    variables.flatMap(({ name, value }) =>
      [...value.split(/[\r\n]+/), JSON.stringify(value).slice(1, -1)]
        .filter((part) => part.trim().length >= MIN_REDACTED_LENGTH)
        .filter((part) => !publicNames.some((publicName) => publicName.includes(part)))
        .map((part) => [part, name] as const),
    ),
  );
  if (names.size === 0) return (text) => text;
  const longestFirst = [...names.keys()].sort((one, other) => other.length - one.length);
  return (text) => {
    const found = longestFirst.filter((part) => text.includes(part));
    // The first pass leaves marks that no value contains, so that no name is replaced again.
    const marked = found.reduce((rest, part, index) => rest.replaceAll(part, `\0${index}\0`), text);
    return marked.replace(/\0(\d+)\0/g, (_, index) => `\${${names.get(found[Number(index)] ?? '')}}`);
  };
}

/** Returns the error with a redacted message. It has no cause, which would contain the original. */
export function withRedactedMessage(thrown: unknown, redact: (text: string) => string): unknown {
  if (!(thrown instanceof CoveyError) || redact(thrown.message) === thrown.message) return thrown;
  const { code, message, hint, reason } = thrown;
  return new CoveyError(code, redact(message), { reason, ...(hint && { hint }) });
}
