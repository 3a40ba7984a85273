import type { Variable__Output as Variable } from '../../generated/covey/v1/Variable.ts';
import { CoveyError } from '../../lib/errors.ts';

const VARIABLE_NAME = /^([\w.-]+:)?[A-Za-z_][\w.-]*$/;

/**
 * Splits `[SERVICE:]NAME[=VALUE]`. The service stays part of the name.
 * @throws CoveyError `invalid`, without quoting the text: it may be a value in the wrong place
 */
export function parseAssignment(text: string): { name: string; value: string | undefined } {
  const [name = '', value] = text.split(/=(.*)/s);
  if (VARIABLE_NAME.test(name)) return { name, value };
  throw new CoveyError('invalid', 'An argument is not a valid NAME, NAME=VALUE or SERVICE:NAME=VALUE.', {
    hint: 'Start a name with a letter or "_". Put quotes around a value that contains spaces.',
  });
}

/** Returns the variables of a request. Of two values for one name, the later one is used. */
export function toRequestVariables(variables: readonly { name: string; value: string }[]): Variable[] {
  const values = new Map(variables.map(({ name, value }) => [name, value]));
  return [...values].map(([name, value]) => ({ name, value: Buffer.from(value) }));
}
