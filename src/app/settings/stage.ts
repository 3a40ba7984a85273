import type { ProjectModel } from '../compose/model.ts';
import type { AppSummary } from './summary.ts';

/** The result of one stage of `applySettings`: the changed model, and its part of the summary. */
export interface SettingsStageResult {
  model: ProjectModel;
  summary: Partial<AppSummary>;
}
