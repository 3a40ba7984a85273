import { isJsonObject } from '../../lib/json.ts';
import { escapeText, mapModelStrings, unescapeText } from '../definition/model-text.ts';
import { ROUTES_KEY } from '../definition/service-routes.ts';
import type { SettingsContext } from './context.ts';
import { withProtectedData } from './data/protect.ts';
import { projectModelSchema } from './model.ts';
import { findModelDifferences } from './model-differences.ts';
import { withPrebuiltImages } from './prebuilt-images.ts';
import { withForwardedPorts } from './routes/forwarded-ports.ts';
import { withRoutes } from './routes/routes.ts';
import { type AppSummary, appSummarySchema, SUMMARY_KEY } from './summary.ts';

/** The top-level keys that `applySettings` adds. It overwrites those of the compose file. */
export const APPLIED_SETTINGS_KEYS: readonly string[] = [ROUTES_KEY, SUMMARY_KEY];

/**
 * Turns the model of an app's source into the model that runs. `covey check`, the plan and the
 * nodes all use this function. Faults are not thrown, but listed in the summary in the result.
 * @param model the output of `docker compose config`, with `$` escaped
 */
export function applySettings(model: unknown, context: SettingsContext): unknown {
  const source = projectModelSchema.parse(model);
  const routes = context.settings.data_only
    ? { model: withForwardedPorts(source, context), summary: {} }
    : withRoutes(source, context);
  const data = withProtectedData(routes.model, context);
  // The summary of the routes quotes the model, while that of the data has plain text.
  const routesSummary = appSummarySchema.parse(mapModelStrings(routes.summary, unescapeText));
  const differences = findModelDifferences({
    source,
    model: data.model,
    sites: routesSummary.sites,
    ports: routesSummary.ports,
    context,
  });
  const summary = mergeSummaries([
    routesSummary,
    data.summary,
    { differences, startFirst: context.settings.start_first ?? [] },
  ]);
  const final = withPrebuiltImages({ model: data.model, summary }, source, context);
  return { ...final.model, [SUMMARY_KEY]: mapModelStrings(final.summary, escapeText) };
}

/** Returns the model of an app without settings, minus any keys that imitate applied settings. */
export function withoutAppliedSettings(model: unknown): unknown {
  if (!isJsonObject(model)) return model;
  return Object.fromEntries(Object.entries(model).filter(([key]) => !APPLIED_SETTINGS_KEYS.includes(key)));
}

function mergeSummaries(summaries: readonly Partial<AppSummary>[]): AppSummary {
  const lists = appSummarySchema
    .keyof()
    .options.map((key) => [key, [...new Set(summaries.flatMap((summary): unknown[] => summary[key] ?? []))]]);
  return appSummarySchema.parse(Object.fromEntries(lists));
}
