import { parseEvents, YAMLException } from 'js-yaml';

/** Each repair parses the text again. */
const MAX_REPAIRS = 32;

/**
 * Returns a compose file that a strict YAML parser accepts. Compose allows any indentation inside brackets
 * and quotes, such as a `]` below its key. Spaces at the start of those lines have no meaning, so the
 * values and the line numbers stay the same. Other errors are left to the caller's parser.
 */
export function withStrictIndentation(text: string): string {
  const lines = text.split('\n');
  for (let repairs = 0; repairs <= MAX_REPAIRS; repairs += 1) {
    const repaired = lines.join('\n');
    const error = syntaxErrorOf(repaired);
    if (error === undefined) return repaired;
    const index = error.mark?.line ?? lines.length;
    if (error.reason !== 'deficient indentation' || index >= lines.length) break;
    const depth = lines.slice(0, index).reduce((most, line) => Math.max(most, line.search(/[^ -]/)), 0);
    lines[index] = ' '.repeat(depth + 1) + lines[index];
  }
  // If a bracket is not closed, the error of the original text names the better line.
  return text;
}

function syntaxErrorOf(text: string): YAMLException | undefined {
  try {
    parseEvents(text, {});
    return undefined;
  } catch (thrown) {
    if (thrown instanceof YAMLException) return thrown;
    throw thrown;
  }
}
