import { writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { unescapeText } from '../../../app/definition/model-text.ts';
import type { EnvFileTexts } from './build-env-files.ts';
import { SECRET_VALUE_KEY } from './variable-findings.ts';

/**
 * Writes the secrets of builds into `directory`, and returns the model that uses these files. These
 * are the secrets that a variable or a stored env file fills, and the external ones.
 */
export async function withBuildSecretFiles(
  model: ProjectModel,
  directory: string,
  readSecret: (name: string) => Promise<Buffer>,
  envFiles: { root: string; texts: EnvFileTexts },
): Promise<ProjectModel> {
  const { secrets, ...rest } = model;
  const references = Object.values(rest.services).flatMap(({ build }) => build?.secrets ?? []);
  const changed = new Map(Object.entries(secrets ?? {}));
  for (const [index, key] of [...new Set(references.map(({ source }) => source))].entries()) {
    const { name, external, file: path, [SECRET_VALUE_KEY]: value } = secrets?.[key] ?? {};
    const envText = path ? envFiles.texts.get(relative(envFiles.root, unescapeText(path))) : undefined;
    const text = typeof value === 'string' ? unescapeText(value) : envText;
    if (text === undefined && !external) continue;
    const file = join(directory, `secret-${index}`);
    await writeFile(file, text ?? (await readSecret(name ?? key)));
    changed.set(key, { file });
  }
  return references.length === 0 ? model : { ...rest, secrets: Object.fromEntries(changed) };
}
