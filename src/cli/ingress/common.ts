import { sanitizeLine } from '../output.ts';

/** The peer tests the provider, and waits for the first update, before it responds. */
export const PROVIDER_CALL_OPTIONS = { deadline: 5 * 60_000 };

export const withFindings = (
  text: string,
  { problems, warnings }: { problems: string[]; warnings: string[] },
): string =>
  [
    text,
    ...problems.map((problem) => `problem: ${sanitizeLine(problem)}`),
    ...warnings.map((warning) => `warning: ${sanitizeLine(warning)}`),
  ].join('\n');
