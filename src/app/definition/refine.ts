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
