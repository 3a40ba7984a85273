import { asCoveyError } from '../../lib/errors.ts';

/** Refines a text that `read` has to understand, by the error that it throws. */
export function told(read: (text: string) => unknown) {
  return (text: string, issue: { addIssue(message: string): void }) => {
    try {
      read(text);
    } catch (thrown) {
      // Issues are joined into one sentence.
      issue.addIssue(asCoveyError(thrown).message.replace(/\.$/, ''));
    }
  };
}
