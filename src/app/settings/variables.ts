import { posix } from 'node:path';
import { formatSize } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { INTERNAL_VARIABLE_PREFIX, isVariableName, MAX_VARIABLE_BYTES } from '../../lib/input-rules.ts';
import {
  isFullVariableName,
  isServiceVariable,
  joinVariableName,
  splitVariableName,
} from './service-variables.ts';

/** A variable of an app with its value. Values exist only in memory and in encrypted form. */
export interface AppVariable {
  /** `SERVICE:NAME` for a service variable, which is always set by name. */
  name: string;
  value: string;
  /** The env file that it came from, relative to the root of the source. Empty if set by name. */
  file: string;
}

/** The content of one version of an app's variables. */
export interface VariableSet {
  /** A random key in base64, which encrypts the values in the app's pinned compose files. */
  key: string;
  variables: readonly AppVariable[];
}

interface NamedValue {
  name: string;
  /** UTF-8 text. */
  value: Uint8Array | string;
}

/** The changes that an `Up` request makes, in the order in which they apply. */
export interface RequestedVariableChanges {
  /** Each file replaces the variables that came from the same path. */
  files: readonly { path: string; variables: readonly NamedValue[] }[];
  unset: readonly string[];
  set: readonly NamedValue[];
  /** These get a random value, unless they have one that is not empty. */
  generate: readonly string[];
}

/** The names are part of each release's record, and one Consul key stores all retained records. */
const MAX_VARIABLES = 400;
const MAX_NAME_LIST_BYTES = 24 * 1024;
const MAX_TOTAL_BYTES = 256 * 1024;

/**
 * Returns the variables after the changes, sorted by file and name.
 * @throws CoveyError `invalid` for a bad name, path or value, or if a limit is exceeded
 */
export function changeVariables(
  current: readonly AppVariable[],
  { files, unset, set, generate }: RequestedVariableChanges,
  randomValue = (): string => '',
): AppVariable[] {
  const byFileAndName = new Map(current.map((each) => [keyOf(each), each]));
  const add = (variable: AppVariable) => byFileAndName.set(keyOf(variable), variable);
  const remove = (matches: (variable: AppVariable) => boolean) => {
    for (const [key, variable] of byFileAndName) if (matches(variable)) byFileAndName.delete(key);
  };
  for (const { path, variables } of files) {
    assertEnvFilePath(path);
    remove(({ file }) => file === path);
    for (const each of variables) add(toVariable(each, path));
  }
  const unsetNames = new Set(unset);
  remove(({ name }) => unsetNames.has(name));
  for (const each of set) add(toVariable(each, ''));
  const filled = new Set([...byFileAndName.values()].flatMap(({ name, value }) => (value ? [name] : [])));
  for (const name of generate) if (!filled.has(name)) add(toVariable({ name, value: randomValue() }, ''));
  const changed = [...byFileAndName].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, each]) => each);
  assertVariablesWithinLimits(changed);
  return changed;
}

/** A new preview gets the value of its original's `COVEY_PREVIEW_NAME` as `NAME`. */
export const PREVIEW_VARIABLE_PREFIX = 'COVEY_PREVIEW_';

/** Whether `[SERVICE:]NAME` is a value for previews. */
export const isPreviewVariable = (fullName: string): boolean =>
  splitVariableName(fullName).name.startsWith(PREVIEW_VARIABLE_PREFIX);

/** Returns the changes that give a new preview the values that its original has for previews. */
export function previewVariableChanges(original: readonly AppVariable[]): RequestedVariableChanges {
  // A variable that is set by name comes last, and so replaces one from a file.
  const values = new Map(
    original
      .filter(({ name }) => isPreviewVariable(name))
      .toSorted((one, other) => Number(one.file === '') - Number(other.file === ''))
      .map(({ name: fullName, value }) => {
        const { service, name } = splitVariableName(fullName);
        return [joinVariableName({ service, name: name.slice(PREVIEW_VARIABLE_PREFIX.length) }), value];
      }),
  );
  // A service that has its own variable in the original gets the preview's value in the same way.
  for (const { name } of original) {
    const value = values.get(name) ?? values.get(splitVariableName(name).name);
    if (value !== undefined) values.set(name, value);
  }
  const set = [...values].map(([name, value]) => ({ name, value }));
  // A service receives a variable of its `env_file` only if that file has the name.
  const files = [...new Set(original.flatMap(({ file }) => file || []))].map((path) => ({
    path,
    variables: set.filter(({ name }) => variablesOfFile(original, path).has(name)),
  }));
  return { files, unset: [], set, generate: [] };
}

/**
 * Returns the variables of one env file by name. An empty `file` selects those that are set by name
 * for the whole app.
 */
export const variablesOfFile = (variables: readonly AppVariable[], file: string): Map<string, string> =>
  new Map(
    variables
      .filter((each) => each.file === file && !isServiceVariable(each.name))
      .map(({ name, value }) => [name, value]),
  );

const keyOf = ({ file, name }: AppVariable): string => `${file}\0${name}`;

const quoted = (text: string): string => JSON.stringify(text.slice(0, 200));

function toVariable({ name, value }: NamedValue, file: string): AppVariable {
  const origin = file === '' ? '' : ` in ${file}`;
  if (!(file === '' ? isFullVariableName(name) : isVariableName(name))) {
    // Text after "=" would be a value, which an error must not contain.
    const shown = quoted(name.replace(/=.*/s, '=…'));
    throw new CoveyError('invalid', `${shown}${origin} is not a valid variable name.`, {
      hint: `Use at most 128 letters, digits, "_", "." and "-", and do not start with ${INTERNAL_VARIABLE_PREFIX}.`,
    });
  }
  const bytes = Buffer.from(value);
  const text = bytes.toString();
  const hint = 'Store it with `covey secret set APP NAME`, and mount the secret as a file.';
  if (bytes.length > MAX_VARIABLE_BYTES) {
    const message = `The value of ${name}${origin} is larger than ${formatSize(MAX_VARIABLE_BYTES)}.`;
    throw new CoveyError('invalid', message, { hint });
  }
  if (text.includes('\0') || !Buffer.from(text).equals(bytes)) {
    const message = `The value of ${name}${origin} is not UTF-8 text, or contains a NUL byte.`;
    throw new CoveyError('invalid', message, { hint });
  }
  return { name, value: text, file };
}

function assertEnvFilePath(path: string): void {
  const hasBadPart = path.split('/').some((part) => ['', '.', '..', '.git'].includes(part));
  if (!hasBadPart && path.length <= 255 && !/\p{Cc}/u.test(path) && posix.normalize(path) === path) return;
  throw new CoveyError('invalid', `${quoted(path)} is not a valid path for an env file.`, {
    hint: 'Use a path relative to the root of the source, such as .env or config/db.env.',
  });
}

/** @throws CoveyError `invalid` */
export function assertVariablesWithinLimits(variables: readonly AppVariable[]): void {
  const bytesOf = (value: unknown) => Buffer.byteLength(JSON.stringify(value));
  const refuse = (message: string) =>
    new CoveyError('invalid', message, {
      hint: 'Remove unused variables from the env files, or with `covey env remove APP NAME`.',
    });
  if (variables.length > MAX_VARIABLES)
    throw refuse(`The app would have ${variables.length} variables, and the limit is ${MAX_VARIABLES}.`);
  if (bytesOf(variables.map(({ name, file }) => ({ name, file }))) > MAX_NAME_LIST_BYTES)
    throw refuse(`The list of the app's variable names would exceed ${formatSize(MAX_NAME_LIST_BYTES)}.`);
  if (bytesOf(variables) > MAX_TOTAL_BYTES)
    throw refuse(`The app's variables would be larger than ${formatSize(MAX_TOTAL_BYTES)} in total.`);
}
