// Generates docs/reference/settings.md from the settings schema.
// Run it with `npm run docs`. `npm test` fails if the page is outdated.
import { writeFileSync } from 'node:fs';
import { root } from './root.ts';
import { settingsPage } from './settings-page.ts';

writeFileSync(`${root}docs/reference/settings.md`, settingsPage());
