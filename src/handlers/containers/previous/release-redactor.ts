import type { Compose } from '../../../docker/compose/compose.ts';
import { tenantOfPinnedModel } from '../../../docker/compose/pinned.ts';
import { readPinnedModel } from '../../../docker/compose/release-files.ts';
import { requiredSecretFiles } from '../../../docker/compose/release-secrets.ts';
import type { SecretFile } from '../../../docker/compose/secret-files.ts';
import { createValueRedactor } from '../../../docker/compose/settings/redact.ts';
import type { VariableStore } from '../../../docker/compose/settings/value-files.ts';
import { ignoreCode } from '../../../lib/errors.ts';
import { pathExists, readIfExists } from '../../../lib/files.ts';

export interface ReleaseRedactor {
  /** The tenant for whom the release was deployed. */
  owner: string | undefined;
  /** Replaces the values of the release's variables and secrets with their names. */
  redact(text: string): string;
}

export interface RedactorDeps {
  compose: Pick<Compose, 'redactor'>;
  variables: Pick<VariableStore, 'readSecret'>;
}

/** Returns undefined if the release directory no longer exists. */
export async function loadReleaseRedactor(
  { compose, variables }: RedactorDeps,
  { app, project, dir }: { app: string; project: string; dir: string },
  signal: AbortSignal,
): Promise<ReleaseRedactor | undefined> {
  const model = await readPinnedModel(dir);
  if (!model && !(await pathExists(dir))) return undefined;
  const owner = model ? tenantOfPinnedModel(model) : undefined;

  /** The file has the value that the containers received. It does not exist after a reboot. */
  async function readValue(file: SecretFile): Promise<string> {
    const content = await readIfExists(file.path);
    if (content !== undefined) return file.isVariable ? valueOfEnvFileLine(content) : content;
    const reading = variables.readSecret({ app, owner, version: undefined }, file.name, signal);
    return (await reading.catch(ignoreCode('not-found')))?.toString() ?? '';
  }

  const files = model ? requiredSecretFiles(model) : [];
  const [redactVariables, secrets] = await Promise.all([
    compose.redactor(dir, project, { signal }),
    Promise.all(files.map(async (file) => ({ name: file.name, value: await readValue(file), file: '' }))),
  ]);
  const redactSecrets = createValueRedactor(secrets, []);
  return { owner, redact: (text) => redactVariables(redactSecrets(text)) };
}

/** Reverses `formatEnvFileLine`. */
function valueOfEnvFileLine(line: string): string {
  const controls: Record<string, string> = { n: '\n', r: '\r' };
  return line
    .slice(line.indexOf('"') + 1, line.lastIndexOf('"'))
    .replace(/\\(.)/g, (_, character: string) => controls[character] ?? character);
}
