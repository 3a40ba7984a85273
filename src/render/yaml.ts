import { load, YAML11_SCHEMA } from 'js-yaml';
import { CoveyError } from '../lib/errors.ts';

/**
 * Parses the value of a variable as YAML, which includes JSON. Returns null if it contains only
 * comments. It uses YAML 1.1, which existing apps were written for: merge keys (`<<`) work, and
 * numbers that start with 0 are octal.
 * @throws CoveyError `invalid`, naming the variable, line and column
 */
export function parseYamlVariable(variable: string, source: string): unknown {
  // js-yaml treats a text without a document as an error.
  if (source.split('\n').every((line) => /^\s*(#.*)?$/.test(line))) return null;
  try {
    return load(source, { schema: YAML11_SCHEMA });
  } catch (cause) {
    // The first line of the message ends with line and column. The rest is an excerpt of the
    // source.
    const message = (cause instanceof Error ? cause.message : String(cause)).split('\n', 1)[0];
    throw new CoveyError('invalid', `${variable} is not valid YAML or JSON: ${message}`, { cause });
  }
}
