import { posix } from 'node:path';
import { type AppVariable, variablesOfFile } from '../../../app/settings/variables.ts';
import { ENV_FILE } from '../release-files.ts';
import { formatEnvFileLine } from '../secret-variables.ts';

/** An env file as the app sees it. */
export interface ComposedEnvFile {
  /** The text of a committed file. The values take precedence over it. */
  committed: string;
  values: ReadonlyMap<string, string>;
}

/**
 * Returns an env file with its stored variables. A variable that is set by name replaces one of
 * that name in any file, and is added to the project's `.env`.
 */
export function composeEnvFile(
  { file, committed }: { file: string; committed: string },
  { variables, projectPath }: { variables: readonly AppVariable[]; projectPath: string },
): ComposedEnvFile {
  const values = variablesOfFile(variables, file);
  const assignments = committed.matchAll(/^[ \t\ufeff]*(?:export[ \t]+)?([^\s=:#]+)[ \t]*(?:[=:]|$)/gm);
  const committedNames = new Set([...assignments].map(([, name]) => name));
  const isDotEnv = file === posix.join(projectPath, ENV_FILE);
  for (const [name, value] of variablesOfFile(variables, ''))
    if (isDotEnv || values.has(name) || committedNames.has(name)) values.set(name, value);
  return { committed, values };
}

/** Whether a mounted directory shows an env file. Variables that are set by name do not create a `.env` there. */
export function appearsInDirectory(
  { file, committed }: { file: string; committed: string },
  { variables, projectPath }: { variables: readonly AppVariable[]; projectPath: string },
): boolean {
  const isStored = variables.some((each) => each.file === file);
  return isStored || committed !== '' || file !== posix.join(projectPath, ENV_FILE);
}

/** Every parser of env files reads such a value unchanged, with or without `format: raw`. */
export const isPlainValue = (value: string): boolean => /^[\w./:@,+=-]*$/.test(value);

/** Returns the text of an env file, in the syntax that most parsers agree on. */
export function formatEnvFile({ committed, values }: ComposedEnvFile): string {
  const lines = [...values].map(([name, value]) => {
    if (isPlainValue(value)) return `${name}=${value}\n`;
    return /['\r]|\\$/.test(value) ? formatEnvFileLine(name, value) : `${name}='${value}'\n`;
  });
  const separator = committed === '' || committed.endsWith('\n') ? '' : '\n';
  return `${committed}${separator}${lines.join('')}`;
}
