// WordPress with MariaDB. Neither service has a health check, and neither waits for the other.
import { expect, it } from 'vitest';
import { browser } from '../../real-apps/browser.ts';
import { GATEWAY } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { testLifeCycle } from '../../real-apps/life-cycle.ts';
import { WORDPRESS_HOST, wordpressClient } from '../../real-apps/wordpress/client.ts';
import { fetchPage } from './laptop.ts';

const press = useDeployment('wordpress', 'press');

it('serves after the first `up`, and replicates the volume that only the image declares', async () => {
  const output = await press.covey('up', '--domain', WORDPRESS_HOST, ...FIRST_PLACEMENT);
  await fetchPage(GATEWAY, WORDPRESS_HOST, '/wp-admin/install.php');
  press.connect(await wordpressClient(await browser(WORDPRESS_HOST)));
  expect(output).toContain('wordpress:/var/www/html is stored in a volume that is replicated to node2.');
});

it('rehearses a release on the slave without a failed request', async () => {
  const before = await press.containers();
  const revert = await press.editService('wordpress', { environment: { REHEARSED: '1' } });
  await press.expectNoFailedRequest('rehearsal', async () => {
    expect(await press.covey('up', '--rehearse')).toContain('The release works on node2');
  });
  await revert();
  expect(await press.containers()).toEqual(before);
});

testLifeCycle(press, {
  service: 'wordpress',
  breakage: { command: 'apache2 -D FOREGROUND -c "ServerTokkens Prod"' },
  error: "Invalid command 'ServerTokkens'",
});
