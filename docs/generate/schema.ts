// Generates the JSON Schema of `x-covey` for editors.
// Run it with `npm run docs`. `npm test` fails if the file is outdated.
import { writeFileSync } from 'node:fs';
import { COMPOSE_SCHEMA_FILE, composeJsonSchema } from './compose-schema.ts';
import { root } from './root.ts';

writeFileSync(`${root}${COMPOSE_SCHEMA_FILE}`, JSON.stringify(composeJsonSchema(), null, 2));
