import {
  type SecretConsumer,
  type SecretFile,
  type SecretFiles,
  secretFilesOf,
  withoutSecretFiles,
  withSecretFiles,
} from './secret-files.ts';
import {
  valuelessVariables,
  variableFilesOf,
  withoutVariableFiles,
  withVariableFiles,
} from './secret-variables.ts';

/**
 * Returns the model with its secrets provided as files. A variable without a value becomes a secret
 * only if the app has a stored secret of that name.
 */
export async function withSecretsAsFiles(
  model: unknown,
  release: SecretConsumer,
  { directory: dir, findStored }: SecretFiles,
  signal: AbortSignal | undefined,
): Promise<unknown> {
  const location = { directory: dir, project: release.project };
  const valueless = valuelessVariables(model);
  const names = valueless.length === 0 ? [] : await findStored(release, valueless, signal);
  return withVariableFiles(withSecretFiles(model, location), { ...location, names });
}

/** Reverses `withSecretsAsFiles`, and returns the model that the repository declares. */
export const withoutSecretsAsFiles = (model: unknown): unknown =>
  withoutVariableFiles(withoutSecretFiles(model));

/** Returns the files that must exist before the containers of a pinned release start. */
export const requiredSecretFiles = (model: unknown): SecretFile[] => [
  ...secretFilesOf(model),
  ...variableFilesOf(model),
];
