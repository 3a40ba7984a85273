import type { CatalogFormat, TemplateLocation } from '../template.ts';
import { composeProjectsFormat } from './compose-projects.ts';
import { coolifyFormat } from './coolify.ts';
import { dokployFormat } from './dokploy.ts';

/** Recognizes the format of a catalog by its paths, and returns its templates. */
export function locateTemplates(paths: readonly string[]): {
  format: CatalogFormat;
  locations: TemplateLocation[];
} {
  for (const format of [dokployFormat, coolifyFormat]) {
    const locations = format.locate(paths);
    if (locations.length > 0) return { format, locations };
  }
  return { format: composeProjectsFormat, locations: composeProjectsFormat.locate(paths) };
}
