import { z } from 'zod';
import type { ProjectModel } from '../compose/model.ts';

/** Only the model of a user's directory has this key. */
export const DEFINING_FILES_KEY = 'x-covey-defining-files';

/**
 * Returns the compose files and the label files that a model was loaded from, relative to the root of the
 * source. Without one of them, a node would deploy another project, or none.
 */
export const definingFilesOf = (model: ProjectModel | undefined): string[] =>
  z.array(z.string()).default([]).parse(model?.[DEFINING_FILES_KEY]);
