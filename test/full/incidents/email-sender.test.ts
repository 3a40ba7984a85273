// The node that sends the emails dies, for `npm run test:faults -- --of incidents`.
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { changePeerSettings, restorePeerSettings, waitForPeer } from '../../e2e/peer-settings.ts';
import { deploy, destroy, dropSnapshots, must, type PublishedApp, publish } from '../../e2e/support.ts';
import { type MailServer, startMailServer } from '../../support/mail-server.ts';
import { BREAKABLE_SERVER } from '../breakable-server.ts';

/** A node sends at most one email per minute. */
const POLL = { timeout: 240_000, interval: 1_000 };
let app: PublishedApp;
let mail: MailServer;

const mailedLines = (pattern: RegExp) =>
  mail.received.flatMap(({ text }) => text.split('\n')).filter((line) => pattern.test(line));
const inApp = (...argv: string[]) => must('node3', 'docker', 'exec', `${app.project}-web-1`, ...argv);

beforeAll(async () => {
  app = await publish('mailed', { files: { 'server.pl': BREAKABLE_SERVER } });
  const [, gateway = ''] = /via (\S+)/.exec(await must('node1', 'ip', 'route', 'show', 'default')) ?? [];
  mail = await startMailServer({ authOptional: true, disabledCommands: ['STARTTLS'] }, gateway);
  const hook = {
    url: `smtp://${gateway}:${mail.port}`,
    plaintext: true,
    from: 'covey@lab.test',
    to: 'ops@lab.test',
    kinds: ['problem', 'node.lost', 'maintenance.off'],
  };
  await changePeerSettings(() => ({ webhooks: [hook], health: { steady: '1s', siteInterval: '3s' } }));
  await deploy('node3', app.http, '--master', 'node3');
});
afterAll(async () => {
  await lab.start('node1');
  await waitForPeer('node1');
  await restorePeerSettings();
  await Promise.all([destroy(app.http), mail.close()]);
  await dropSnapshots(app);
});

it('a queued event, a failing site and its recovery are each emailed once if the sender dies', {
  timeout: 900_000,
}, async () => {
  await must('node2', 'covey', 'debug', 'test-notification');
  await must('node2', 'covey', 'app', 'maintenance', 'on', app.name);
  await must('node2', 'covey', 'app', 'maintenance', 'off', app.name);
  // node1 dies while the email about the maintenance is in its queue.
  await lab.kill('node1');

  await inApp('touch', '/broken');
  const alarms = () => mailedLines(/^(A site|Sites) of mailed.*HTTP 500/);
  await expect.poll(alarms, POLL).toHaveLength(1);
  await expect.poll(() => mailedLines(/node1 is lost/), POLL).toHaveLength(1);

  await inApp('rm', '/broken');
  await lab.start('node1');
  await expect.poll(() => mailedLines(/^No longer reported: .*HTTP 500/), POLL).toHaveLength(1);
  expect(alarms()).toHaveLength(1);
  expect(mailedLines(/no longer in maintenance/)).toHaveLength(1);
});
