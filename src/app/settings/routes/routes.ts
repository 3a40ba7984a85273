import type { SettingsContext } from '../context.ts';
import type { ProjectModel, SettingsStageResult } from '../model.ts';

export function withRoutes(model: ProjectModel, _context: SettingsContext): SettingsStageResult {
  return { model, summary: {} };
}
