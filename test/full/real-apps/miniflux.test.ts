// Miniflux with PostgreSQL. Both have a health check, and Miniflux waits for that of the database.
import { it } from 'vitest';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { browser } from '../../real-apps/browser.ts';
import { GATEWAY } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { testLifeCycle } from '../../real-apps/life-cycle.ts';
import { MINIFLUX_HOST, minifluxClient } from '../../real-apps/miniflux/client.ts';

const reader = useDeployment('miniflux', 'reader');

it('lets the administrator log in after the first `up`', async () => {
  await reader.covey('up', '--domain', MINIFLUX_HOST, ...FIRST_PLACEMENT);
  await fetchPage(GATEWAY, MINIFLUX_HOST, '/healthcheck');
  reader.connect(await minifluxClient(await browser(MINIFLUX_HOST)));
});

testLifeCycle(reader, {
  service: 'miniflux',
  breakage: { environment: { BASE_URL: 'ftp://reader.apps.lab' } },
  error: 'invalid BASE_URL',
});
