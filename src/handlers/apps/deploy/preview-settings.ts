import type { NamedRecord } from '../../../app/record.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import { PREVIEW_VARIABLE_PREFIX } from '../../../app/settings/variables.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { createAppVariables } from '../../secrets/index.ts';
import type { DeployDeps } from './stages.ts';

/**
 * Returns the settings of a new preview: those of its original with the other branch, or undefined
 * if the original has none. It gets only the variables that are meant for previews. The others could
 * give an unreviewed branch the credentials of production systems.
 */
export async function inheritedSettings(
  deps: Pick<DeployDeps, 'kv' | 'vault'>,
  { app, signal, emit }: AppOperation,
  { original: { name, record }, branch, by }: { original: NamedRecord; branch: string; by: string },
): Promise<AppSettings | undefined> {
  if (!record.settings) return undefined;
  const { variables: current, source, ...others } = record.settings;
  const variables = await createAppVariables(deps).copyForPreview(
    { app: name, owner: record.owner },
    current,
    { app, owner: record.owner },
    by,
    signal,
  );
  const withheld = [...new Set(current?.names.map((each) => each.name))].filter(
    (each) => !each.startsWith(PREVIEW_VARIABLE_PREFIX) && !variables?.names.some((own) => own.name === each),
  );
  if (withheld.length > 0) {
    const warning = createWarning('variable-unset', {
      message: `A preview does not get these variables of ${name}: ${withheld.join(', ')}.`,
      fix: `Set a value for new previews with \`covey env set ${name} ${PREVIEW_VARIABLE_PREFIX}NAME=VALUE\`. A copy of the app's database needs the app's password.`,
    });
    emit(warningProgress(app, warning));
  }
  return {
    ...others,
    ...(source?.kind === 'git' && { source: { ...source, branch } }),
    ...(variables && { variables }),
  };
}
