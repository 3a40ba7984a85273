import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { unescapeText } from '../../../app/definition/model-text.ts';
import { secretReference } from '../secret-files.ts';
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
        [SECRET_VALUE_KEY]: z.string().optional(),
      }),
    )
    .nullish(),
});

/**
 * Writes the secrets of builds into `directory`, and returns the model that uses these files. These
 * are the secrets that a variable fills, and the external ones.
 */
export async function withBuildSecretFiles(
  model: unknown,
  directory: string,
  readSecret: (name: string) => Promise<Buffer>,
): Promise<unknown> {
  const { secrets, ...rest } = modelSchema.parse(model);
  const references = Object.values(rest.services).flatMap(({ build }) => build?.secrets ?? []);
  const changed = new Map<string, object>(Object.entries(secrets ?? {}));
  for (const [index, key] of [...new Set(references.map(({ source }) => source))].entries()) {
    const { name, external, [SECRET_VALUE_KEY]: value } = secrets?.[key] ?? {};
    if (value === undefined && !external) continue;
    const file = join(directory, `secret-${index}`);
    await writeFile(file, value === undefined ? await readSecret(name ?? key) : unescapeText(value));
    changed.set(key, { file });
  }
  return references.length === 0 ? model : { ...rest, secrets: Object.fromEntries(changed) };
}
