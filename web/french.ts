import { FRENCH_ADMINISTRATION } from './french/administration.ts';
import { FRENCH_APP } from './french/app.ts';
import { FRENCH_APP_SETTINGS } from './french/app-settings.ts';
import { FRENCH_CATALOG } from './french/catalog.ts';
import { FRENCH_COMMON } from './french/common.ts';
import { FRENCH_CONFIGURATION } from './french/configuration.ts';
import { FRENCH_DATA } from './french/data.ts';
import { FRENCH_ENTRANCES } from './french/entrances.ts';
import { FRENCH_NODES } from './french/nodes.ts';
import { FRENCH_OVERVIEW } from './french/overview.ts';
import { FRENCH_TERMS } from './french/terms.ts';
import { FRENCH_TRAFFIC } from './french/traffic.ts';

/**
 * French translations, keyed by the English text. `{}` is a placeholder for the next value, `{1}`
 * for the second one. Text from peers (problems, steps, errors) stays in English, as in the CLI.
 */
export const FRENCH: Readonly<Record<string, string>> = {
  ...FRENCH_ADMINISTRATION,
  ...FRENCH_APP,
  ...FRENCH_TRAFFIC,
  ...FRENCH_APP_SETTINGS,
  ...FRENCH_CATALOG,
  ...FRENCH_COMMON,
  ...FRENCH_CONFIGURATION,
  ...FRENCH_DATA,
  ...FRENCH_ENTRANCES,
  ...FRENCH_NODES,
  ...FRENCH_OVERVIEW,
  ...FRENCH_TERMS,
};
