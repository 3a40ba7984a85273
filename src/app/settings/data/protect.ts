import type { SettingsContext } from '../context.ts';
import type { ProjectModel, SettingsStageResult } from '../model.ts';

export function withProtectedData(model: ProjectModel, _context: SettingsContext): SettingsStageResult {
  return { model, summary: {} };
}
