import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { assertProjectFiles, textOfFile } from '../app/catalog/template.ts';
import { DOMAIN_VARIABLE } from '../app/settings/domain.ts';
import type { TemplateReply__Output as TemplateReply } from '../generated/covey/v1/TemplateReply.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifExists } from '../lib/files.ts';
import { generateTemplateValues } from './template-values.ts';

const ENV_FILE = '.env';

/**
 * Writes a template's project into a new or empty directory, with new values in `.env`.
 * @throws CoveyError `conflict` if the directory has files
 */
export async function exportTemplate(template: TemplateReply, directory: string): Promise<void> {
  const { files, generated, inputs, needsDomain } = template;
  assertProjectFiles(files);
  if ((await ifExists(readdir(directory)))?.length)
    throw new CoveyError('conflict', `The directory ${directory} is not empty.`, {
      hint: 'Choose a new directory.',
    });
  const values = generateTemplateValues(generated, { given: new Map(), stored: [] });
  const lines = [
    ...(needsDomain
      ? ['# `covey up --domain` sets this variable. Other tools need it here.', `# ${DOMAIN_VARIABLE}=`]
      : []),
    ...(inputs.length > 0
      ? ['# These variables need a value.', ...inputs.map(({ name }) => `# ${name}=`)]
      : []),
    ...[...values].map(([name, value]) => `${name}=${value}`),
    ...[textOfFile(files, ENV_FILE)?.trimEnd() ?? []].flat(),
  ];
  await mkdir(directory, { recursive: true });
  for (const { path, content, isExecutable } of files.filter((file) => file.path !== ENV_FILE)) {
    await mkdir(dirname(join(directory, path)), { recursive: true });
    await writeFile(join(directory, path), content, { mode: isExecutable ? 0o755 : 0o644, flag: 'wx' });
  }
  if (lines.length > 0)
    await writeFile(join(directory, ENV_FILE), `${lines.join('\n')}\n`, { mode: 0o600, flag: 'wx' });
}
