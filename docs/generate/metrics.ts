// Generates docs/reference/metrics.md from the peer's metrics.
// Run it with `npm run docs`. `npm test` fails if the page is outdated.
import { writeFileSync } from 'node:fs';
import { metricsPage } from './metrics-page.ts';
import { root } from './root.ts';

writeFileSync(`${root}docs/reference/metrics.md`, metricsPage());
