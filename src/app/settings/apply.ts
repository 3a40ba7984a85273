import type { SettingsContext } from './context.ts';
import { withProtectedData } from './data/protect.ts';
import { projectModelSchema, type SettingsStageResult } from './model.ts';
import { withRoutes } from './routes/routes.ts';
import { type AppSummary, appSummarySchema, SUMMARY_KEY } from './summary.ts';

/**
 * Turns the model of an app's source into the model that runs. `covey check`, the plan and the
 * nodes all use this function. Faults are not thrown, but listed in the summary in the result.
 * @param model the output of `docker compose config`, with `$` escaped
 */
export function applySettings(model: unknown, context: SettingsContext): unknown {
  const routes = withRoutes(projectModelSchema.parse(model), context);
  const data = withProtectedData(routes.model, context);
  return { ...data.model, [SUMMARY_KEY]: mergeSummaries([routes, data]) };
}

function mergeSummaries(stages: readonly SettingsStageResult[]): AppSummary {
  const lists = appSummarySchema
    .keyof()
    .options.map((key) => [key, stages.flatMap(({ summary }): unknown[] => summary[key] ?? [])]);
  return appSummarySchema.parse(Object.fromEntries(lists));
}
