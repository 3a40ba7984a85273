import type { ProjectModel } from '../../app/compose/model.ts';
import { unescapeText } from '../../app/definition/model-text.ts';
import { optionalBuildsOf, withoutBuilds } from '../../app/settings/prebuilt-images.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { missingFileProblems, type ViewedSource } from './settings/source-facts.ts';

/**
 * Removes each `build` whose files are not in the source, if the service can run its `image` instead.
 * Compose reads those files only if it has to build.
 * @param model the model with the paths of the view
 */
export async function withoutUnavailableBuilds(
  model: ProjectModel,
  source: ViewedSource,
): Promise<{ model: ProjectModel; warnings: Problem[] }> {
  const warnings = new Map<string, Problem>();
  for (const name of optionalBuildsOf(model)) {
    const { image, build } = model.services[name] ?? {};
    const [reason] = await missingFileProblems({ services: { [name]: { build } } }, source);
    if (reason === undefined) continue;
    const message = `Service ${name} runs the image ${unescapeText(image ?? '')}, and cannot be built. ${reason}`;
    const fix = 'If the service should be built, provide the files and set `pull_policy: build`.';
    warnings.set(name, createWarning('build-unavailable', { subject: name, message, fix }));
  }
  return { model: withoutBuilds(model, [...warnings.keys()]), warnings: [...warnings.values()] };
}
