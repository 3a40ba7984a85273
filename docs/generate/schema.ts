// Generates the JSON Schemas for editors, and the table of app settings.
// Run it with `npm run docs`. `npm test` fails if a file is outdated.
import { readFileSync, writeFileSync } from 'node:fs';
import { APP_SETTINGS_PAGE, withAppSettingsTable } from './app-settings-page.ts';
import {
  CLUSTER_SCHEMA_FILE,
  COMPOSE_SCHEMA_FILE,
  clusterJsonSchema,
  composeJsonSchema,
} from './compose-schema.ts';
import { root } from './root.ts';

writeFileSync(`${root}${COMPOSE_SCHEMA_FILE}`, JSON.stringify(composeJsonSchema(), null, 2));
writeFileSync(`${root}${CLUSTER_SCHEMA_FILE}`, JSON.stringify(clusterJsonSchema(), null, 2));

const page = `${root}${APP_SETTINGS_PAGE}`;
writeFileSync(page, withAppSettingsTable(readFileSync(page, 'utf8')));
