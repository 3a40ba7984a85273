import type { ProjectModel } from '../compose/model.ts';
import { escapeText, mapModelStrings, unescapeText } from '../definition/model-text.ts';
import { ROUTES_KEY } from '../definition/service-routes.ts';
import { joinProxyNetwork } from '../proxy-networks.ts';
import type { SettingsContext } from './context.ts';
import { withProtectedData } from './data/protect.ts';
import { declaredSettings } from './extension.ts';
import { withLimits } from './limits.ts';
import { findModelDifferences } from './model-differences.ts';
import { withPrebuiltImages } from './prebuilt-images.ts';
import { ensureResolvableName } from './routes/container-names.ts';
import { replaceBridgeMode } from './routes/networks.ts';
import { generatePortRoutes, routePorts } from './routes/ports.ts';
import { withRoutes } from './routes/routes.ts';
import { hostPortOf, isTcpPort } from './routes/web-ports.ts';
import { type AppSummary, appSummarySchema, SUMMARY_KEY } from './summary.ts';

/** The top-level keys that `applySettings` adds. It overwrites those of the compose file. */
export const APPLIED_SETTINGS_KEYS: readonly string[] = [ROUTES_KEY, SUMMARY_KEY];

/**
 * Turns the model of an app's source into the model that runs. `covey check`, the plan and the
 * nodes all use this function. Faults are not thrown, but listed in the summary in the result.
 * @param loaded the output of `docker compose config`, with `$` escaped
 */
export function applySettings(loaded: ProjectModel, context: SettingsContext): ProjectModel {
  const { overrides, start_first: startFirst = [] } = context.settings;
  const extension = { ...Object(loaded['x-covey']), ...mapModelStrings(overrides ?? {}, escapeText) };
  const source = overrides ? { ...loaded, 'x-covey': extension } : loaded;
  const routes = context.settings.data_only
    ? { model: withForwardedPorts(source, context), summary: {} }
    : withRoutes(source, context);
  const declared = declaredSettings(extension);
  const limited = withLimits(routes.model, declared.limits ?? undefined, context.settings.default_limits);
  const data = withProtectedData(limited.model, context);
  // The summary of the routes quotes the model, while that of the data has plain text.
  const routesSummary = appSummarySchema.parse(mapModelStrings(routes.summary, unescapeText));
  const differences = findModelDifferences({
    source,
    model: data.model,
    paths: data.summary.paths ?? [],
    sites: routesSummary.sites,
    ports: routesSummary.ports,
    context,
  });
  const summary = mergeSummaries([
    routesSummary,
    data.summary,
    {
      differences,
      problems: limited.problems,
      startFirst: [...startFirst, ...(declared['start-first'] ?? [])],
    },
  ]);
  const final = withPrebuiltImages({ model: data.model, summary }, source, context);
  return { ...final.model, [SUMMARY_KEY]: mapModelStrings(final.summary, escapeText) };
}

/** Returns the model of an app without settings, minus any keys that imitate applied settings. */
export function withoutAppliedSettings(model: ProjectModel): ProjectModel {
  const entries = Object.entries(model).filter(([key]) => !APPLIED_SETTINGS_KEYS.includes(key));
  return { ...Object.fromEntries(entries), services: model.services };
}

function mergeSummaries(summaries: readonly Partial<AppSummary>[]): AppSummary {
  const lists = appSummarySchema
    .keyof()
    .options.map((key) => [key, [...new Set(summaries.flatMap((summary): unknown[] => summary[key] ?? []))]]);
  return appSummarySchema.parse(Object.fromEntries(lists));
}

/**
 * Returns the model of a release from before an adoption, in which HAProxy keeps the ports that it
 * has taken over. It frees them only after the commit, so Docker could not start the containers.
 */
function withForwardedPorts(source: ProjectModel, context: SettingsContext): ProjectModel {
  const { project, settings } = context;
  const { forwarded_ports: numbers = [] } = settings;
  const model = structuredClone(source);
  replaceBridgeMode(model, project);
  const options = { sites: [], hasDomain: false, unpublished: [], isTenant: false };
  const ports = routePorts(structuredClone(model), options).proxied.filter(({ published }) =>
    numbers.includes(published),
  );
  if (ports.length === 0) return source;
  const routes = [...Map.groupBy(ports, ({ service }) => service)].map(([name, own]) => {
    const service = model.services[name] ?? {};
    service.ports = service.ports?.filter(
      (port) => !isTcpPort(port) || !own.some(({ published }) => published === hostPortOf(port)),
    );
    // The adoption has already rejected a name that cannot be made resolvable.
    ensureResolvableName(name, service, context);
    joinProxyNetwork(model, service, context);
    return [name, generatePortRoutes(project, own)];
  });
  return { ...model, [ROUTES_KEY]: Object.fromEntries(routes) };
}
