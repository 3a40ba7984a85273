import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { ProjectModel, ProjectService } from '../compose/model.ts';
import { unescapeText } from '../definition/model-text.ts';
import type { SettingsContext } from './context.ts';
import type { AppSummary } from './summary.ts';

/**
 * Compose builds a service with both `image` and `build` only if it can neither find nor pull the
 * image. The `image-volumes` step makes that decision, and lists the services that are not built in
 * the settings. They lose their `build` here, so that nothing else has to know about the decision.
 */

/** Returns the services that have a `build`, but may run their `image` instead. */
export function optionalBuildsOf({ services }: ProjectModel): string[] {
  const contexts = Object.values(services).flatMap(({ build }) =>
    Object.values(build?.additional_contexts ?? {}),
  );
  return Object.entries(services).flatMap(([name, { image, build, pull_policy: policy }]) =>
    // Compose requires a `build` in a service that another build uses as a context.
    image && build && policy !== 'build' && !contexts.includes(`service:${name}`) ? [name] : [],
  );
}

export function withoutBuilds(model: ProjectModel, names: readonly string[]): ProjectModel {
  const withoutBuild = ({ build: _, ...service }: ProjectService): ProjectService => service;
  const services = Object.entries(model.services).map(([name, service]) => [
    name,
    names.includes(name) ? withoutBuild(service) : service,
  ]);
  return { ...model, services: Object.fromEntries(services) };
}

/**
 * Applies `prebuilt` of the settings. It runs after the other stages, so that the decision cannot
 * change whether a directory in a build context is code or data.
 * @param source the model before the other stages
 */
export function withPrebuiltImages(
  { model, summary }: { model: ProjectModel; summary: AppSummary },
  source: ProjectModel,
  { settings, owner }: SettingsContext,
): { model: ProjectModel; summary: AppSummary } {
  const optional = optionalBuildsOf(model);
  const prebuilt = optional.filter((name) => settings.prebuilt?.includes(name));
  const services = summary.services.map((service) => {
    if (prebuilt.includes(service.name)) return { ...service, built: false };
    return optional.includes(service.name) ? { ...service, prefersImage: true } : service;
  });
  const started = optionalBuildsOf(source).filter((name) => services.some((each) => each.name === name));
  const warnings = owner === undefined ? [] : started.flatMap((name) => tenantBuildWarnings(source, name));
  return {
    model: withoutBuilds(model, prebuilt),
    summary: { ...summary, services, warnings: [...(summary.warnings ?? []), ...warnings] },
  };
}

/** A tenant's build has no name. Without a `/` or a policy, the name is only a label for the build. */
function tenantBuildWarnings({ services }: ProjectModel, name: string): Problem[] {
  const { image, pull_policy: policy } = services[name] ?? {};
  if (policy === 'never' || (!policy && !image?.includes('/'))) return [];
  return [
    createWarning('key-ignored', {
      subject: `service ${name}: image`,
      message: `Service ${name} is always built, because it belongs to a tenant. Compose would first try to pull ${unescapeText(image ?? '')}.`,
      fix: 'Remove `build` to run that image, or set `pull_policy: build` to confirm the build.',
    }),
  ];
}
