import { FRENCH_CHARTS } from './french/charts.ts';
import { FRENCH_CLUSTER } from './french/cluster.ts';
import { FRENCH_COMMON } from './french/common.ts';
import { FRENCH_CONFIGURATION } from './french/configuration.ts';
import { FRENCH_DATA } from './french/data.ts';

/**
 * French translations, keyed by the English text. `{}` is a placeholder for the next value, `{1}`
 * for the second one. Text from peers (problems, steps, errors) stays in English, as in the CLI.
 */
export const FRENCH: Readonly<Record<string, string>> = {
  ...FRENCH_COMMON,
  ...FRENCH_CHARTS,
  ...FRENCH_CONFIGURATION,
  ...FRENCH_DATA,
  ...FRENCH_CLUSTER,
};
