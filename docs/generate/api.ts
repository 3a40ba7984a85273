// Generates docs/reference/api.md from the comments in proto/.
// Run it with `npm run docs`. `npm test` fails if the page is outdated.
import { writeFileSync } from 'node:fs';
import { apiPage } from './api-page.ts';
import { readProtos } from './protos.ts';
import { root } from './root.ts';

writeFileSync(`${root}docs/reference/api.md`, apiPage(readProtos()));
