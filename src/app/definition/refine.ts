import { z } from 'zod';
import { asCoveyError } from '../../lib/errors.ts';

/** Returns a zod refinement that runs `parse` on a string and reports its error as an issue. */
export function refineWith(parse: (text: string) => unknown) {
  return (text: string, issue: { addIssue(message: string): void }) => {
    try {
      parse(text);
    } catch (thrown) {
      // Drop the final period, because issues are joined into one sentence.
      issue.addIssue(asCoveyError(thrown).message.replace(/\.$/, ''));
    }
  };
}

const PORT_ERROR = 'must be a port from 1 to 65535';

/** A port from a variable is a string. */
export const portExtension = z
  .union([z.int(), z.string().regex(/^\d+$/, { error: PORT_ERROR }).transform(Number)], { error: PORT_ERROR })
  .refine((port) => port > 0 && port < 65_536, { error: PORT_ERROR });

/** For a value that is either a boolean or a mapping, returns the issues of the mapping. */
export function innermostIssues(issue: z.core.$ZodIssue): z.core.$ZodIssue[] {
  const inner = issue.code === 'invalid_union' ? (issue.errors.at(-1) ?? []) : [];
  if (!inner.some(({ code, path }) => path.length > 0 || code === 'unrecognized_keys' || code === 'custom'))
    return [issue];
  return inner.flatMap((each) => innermostIssues({ ...each, path: [...issue.path, ...each.path] }));
}
