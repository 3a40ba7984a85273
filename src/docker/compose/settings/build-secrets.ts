import { writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { z } from 'zod';
import { unescapeText } from '../../../app/definition/model-text.ts';
import { secretReference } from '../secret-files.ts';
import type { EnvFileTexts } from './build-env-files.ts';
import { SECRET_VALUE_KEY } from './variable-findings.ts';

const modelSchema = z.looseObject({
  services: z.record(
    z.string(),
    z.looseObject({ build: z.looseObject({ secrets: z.array(secretReference).nullish() }).nullish() }),
  ),
  secrets: z
    .record(
      z.string(),
      z.looseObject({
        name: z.string().nullish(),
        external: z.boolean().nullish(),
        file: z.string().nullish(),
        [SECRET_VALUE_KEY]: z.string().optional(),
      }),
    )
    .nullish(),
});

/**
 * Writes the secrets of builds into `directory`, and returns the model that uses these files. These
 * are the secrets that a variable or a stored env file fills, and the external ones.
 */
export async function withBuildSecretFiles(
  model: unknown,
  directory: string,
  readSecret: (name: string) => Promise<Buffer>,
  envFiles: { root: string; texts: EnvFileTexts },
): Promise<unknown> {
  const { secrets, ...rest } = modelSchema.parse(model);
  const references = Object.values(rest.services).flatMap(({ build }) => build?.secrets ?? []);
  const changed = new Map<string, object>(Object.entries(secrets ?? {}));
  for (const [index, key] of [...new Set(references.map(({ source }) => source))].entries()) {
    const { name, external, file: path, [SECRET_VALUE_KEY]: value } = secrets?.[key] ?? {};
    const envText = path ? envFiles.texts.get(relative(envFiles.root, unescapeText(path))) : undefined;
    const text = value === undefined ? envText : unescapeText(value);
    if (text === undefined && !external) continue;
    const file = join(directory, `secret-${index}`);
    await writeFile(file, text ?? (await readSecret(name ?? key)));
    changed.set(key, { file });
  }
  return references.length === 0 ? model : { ...rest, secrets: Object.fromEntries(changed) };
}
