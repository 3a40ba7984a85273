import type { ProjectModel } from '../../app/compose/model.ts';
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
  model: ProjectModel,
  release: SecretConsumer,
  { directory: dir, findStored }: SecretFiles,
  signal: AbortSignal | undefined,
): Promise<ProjectModel> {
  const location = { directory: dir, project: release.project };
  const valueless = valuelessVariables(model);
  const names = valueless.length === 0 ? [] : await findStored(release, valueless, signal);
  return withVariableFiles(withSecretFiles(model, location), { ...location, names });
}

/** Reverses `withSecretsAsFiles`, and returns the model that the repository declares. */
export const withoutSecretsAsFiles = (model: ProjectModel): ProjectModel =>
  withoutVariableFiles(withoutSecretFiles(model));

/** Returns the files that must exist before the containers of a pinned release start. */
export const requiredSecretFiles = (model: ProjectModel | undefined): SecretFile[] => [
  ...secretFilesOf(model),
  ...variableFilesOf(model),
];
