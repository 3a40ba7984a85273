// Finds what compose would read on the node while it loads a release, without running it on that release.
import { posix } from 'node:path';
import { fingerprintOf } from '../../../app/catalog/review/exact-value.ts';
import { interpolateText, referencedNames } from '../../../app/definition/interpolation.ts';
import { MAX_VIOLATIONS, scanComposeFiles, type ViolationCause } from '../../../app/tenant/compose-files.ts';
import { tenantComposeKeys } from '../../../app/tenant/policy.ts';
import type { PolicyViolation } from '../../../app/tenant/violation.ts';
import { followLinks, openCheckout } from '../checkout.ts';
import type { Compose } from '../compose.ts';
import { DEFAULT_COMPOSE_FILES, ENV_FILE } from '../release-files.ts';
import { readReleaseSettings } from '../release-settings.ts';
import { selectComposeFiles } from '../settings/project-files.ts';

export interface SourceAccess {
  access: string[];
  /** The parts that could hide further access. Compose must not load the release if there are any. */
  unreviewable: string[];
}

/** Errors: `invalid` if there is no compose file, or a file cannot be read. */
export async function sourceAccessOf(
  compose: Pick<Compose, 'values'>,
  { dir, project, signal }: { dir: string; project: string; signal: AbortSignal },
): Promise<SourceAccess> {
  const stored = (await readReleaseSettings(dir))?.settings;
  const settings = stored ?? { path: '', files: [] };
  const checkout = openCheckout(dir);
  const { values, builtIn } = await compose.values(dir, project, { signal });
  const dotEnv = posix.join(settings.path, ENV_FILE);
  const usesBuiltIn = (text: string) => referencedNames(text).some((name) => builtIn.includes(name));
  const areValuesCertain = stored !== undefined || !usesBuiltIn((await checkout.read(dotEnv)) ?? '');
  const isListed = settings.files.length > 0 || Boolean(values.get('COMPOSE_FILE'));
  const { directory, composeFiles } =
    stored || isListed
      ? await selectComposeFiles({ root: dir, settings, isTenant: false }, values)
      : { directory: '.', composeFiles: DEFAULT_COMPOSE_FILES };
  if (!areValuesCertain && values.has('COMPOSE_FILE'))
    return { access: [], unreviewable: [`${dotEnv} sets \`COMPOSE_FILE\`, and uses variables of the node.`] };
  for (const file of isListed ? composeFiles : [])
    if (/^[/~-]|:/.test(file) || (await checkout.leaves(file)) || (await checkout.read(file)) === undefined)
      return { access: [], unreviewable: [`The compose file ${file} is not in the app's source.`] };

  const causes = new Map<PolicyViolation, ViolationCause>();
  const { refusals } = await scanComposeFiles(checkout, {
    starts: composeFiles.map((file) => posix.relative(`/${directory}`, `/${file}`)),
    directory,
    known: tenantComposeKeys,
    onCause: (violation, cause) => causes.set(violation, cause),
    interpolate: (path, isStart) => {
      // Another `.env` could set a variable that the project's own lacks.
      const hasOnlyOwnValues = isStart && posix.join(directory, ENV_FILE) === dotEnv;
      const isKnown = hasOnlyOwnValues || referencedNames(path).every((name) => values.has(name));
      return areValuesCertain && isKnown && !usesBuiltIn(path) ? interpolateText(path, values).text : path;
    },
  });

  async function describe({ file, what }: PolicyViolation, cause: ViolationCause): Promise<string[]> {
    if (cause.kind === 'key') return [`${file}: ${what}.`];
    if (cause.kind === 'variable') {
      const { name } = cause;
      if (name === 'COMPOSE_FILE' && file === dotEnv) return [];
      const lines = ((await checkout.read(file)) ?? '').split('\n').filter((line) => line.includes(name));
      const version = fingerprintOf(JSON.stringify([lines, stored ? '' : values.get(name)]));
      return [`${file} configures Docker Compose itself with \`${name}\` (version ${version}).`];
    }
    const path = cause.kind === 'link' ? (await followLinks(dir, cause.path)).target : cause.path;
    return [`${file} makes Docker Compose read ${path}, which is outside the app's source.`];
  }

  const access: string[] = [];
  for (const [violation, cause] of causes) access.push(...(await describe(violation, cause)));
  const unreviewable = refusals
    .filter((violation) => !causes.has(violation))
    .map(({ file, line, what }) => `${file}${line ? `:${line}` : ''}: ${what}.`);
  if (refusals.length > MAX_VIOLATIONS)
    unreviewable.push('The compose files have too many unusual settings.');
  return { access: [...new Set(access)], unreviewable };
}
