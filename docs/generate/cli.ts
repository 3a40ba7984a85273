// Generates docs/reference/cli.md from the CLI's commands.
// Run it with `npm run docs`. `npm test` fails if the page is outdated.
import { writeFileSync } from 'node:fs';
import { cliPage } from './cli-page.ts';
import { root } from './root.ts';

writeFileSync(`${root}docs/reference/cli.md`, await cliPage());
