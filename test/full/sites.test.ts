import { afterAll, beforeAll, expect, it, onTestFailed } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { arm, disarm } from '../e2e/fault-injection.ts';
import { changePeerSettings, restorePeerSettings, waitForPeer } from '../e2e/peer-settings.ts';
import { covey, deploy, destroy, must, type PublishedApp, publish } from '../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { type MailServer, startMailServer } from '../support/mail-server.ts';

const UP_APP = 'monitored';

/** Responds with 404, or with 500 while the file /broken exists. */
const SERVER = String.raw`use IO::Socket::INET;
$SIG{TERM} = sub { exit 0 };
$SIG{PIPE} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 64, ReuseAddr => 1) or die;
while (my $client = $server->accept) {
  while (<$client>) { last if /^\r?$/ }
  my $status = -e '/broken' ? 500 : 404;
  print $client "HTTP/1.1 $status Status\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
}
`;

let deployed: PublishedApp;
let laptop: Laptop;
let mail: MailServer;

async function failingApps(): Promise<string[]> {
  const { details } = JSON.parse((await covey('node2', 'status', '--json')).stdout);
  const problems: { reason: string; app: string }[] = details;
  return problems
    .filter(({ reason }) => reason === 'site-failing')
    .map(({ app }) => app)
    .toSorted();
}

async function siteMetrics(): Promise<string[]> {
  const script = "fetch('http://127.0.0.1:7702/metrics').then((r) => r.text()).then(console.log)";
  const text = await must('node3', 'docker', 'exec', 'covey-peer', 'node', '-e', script);
  return text.match(/^covey_site_failing\{app="(monitored|sites_).*/gm) ?? [];
}

async function runInApps(...argv: string[]): Promise<void> {
  for (const project of [UP_APP, deployed.project])
    await must('node3', 'docker', 'exec', `${project}-web-1`, ...argv);
}

const mailedLines = (pattern: RegExp) =>
  mail.received.flatMap(({ text }) => text.split('\n')).filter((line) => pattern.test(line));

beforeAll(async () => {
  laptop = await createLaptop();
  deployed = await publish('sites', { files: { 'server.pl': SERVER } });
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
  await deploy('node3', deployed.http, '--master', 'node3');
  await laptop.write(UP_APP, {
    'compose.yaml': 'services:\n  web:\n    build: .\n    ports: ["80:8000"]\n',
    Dockerfile: 'FROM debian:trixie-slim\nCOPY server.pl /\nCMD ["perl", "/server.pl"]\n',
    'server.pl': SERVER,
  });
  await laptop.covey(
    UP_APP,
    'up',
    '--domain',
    'monitored.up.lab',
    '--master',
    'node3',
    '--no-slave',
    '--yes',
  );
  await laptop.covey('.', 'domain', 'protect', UP_APP);
});

afterAll(async () => {
  await lab.start('node1');
  await waitForPeer('node1');
  await disarm('node2');
  await restorePeerSettings();
  await Promise.all([destroy(deployed.http), removeApp(UP_APP), laptop.remove(), mail.close()]);
});

it('failing sites and their recovery are emailed once, although the usual sender dies', async () => {
  onTestFailed(async () => {
    const { stdout } = await covey('node2', 'status');
    process.stderr.write([stdout, ...mail.received.map(({ text }) => text)].join('\n---\n'));
  });
  await must('node2', 'covey', 'test-notification');
  expect(mailedLines(/test notification/)).toHaveLength(3);
  await must('node2', 'covey', 'maintenance', 'on', deployed.name);
  await must('node2', 'covey', 'maintenance', 'off', deployed.name);
  // node1 dies while the email about the maintenance is in its queue.
  await lab.kill('node1');
  await expect
    .poll(siteMetrics, { timeout: 45_000, interval: 2_000 })
    .toEqual(Array(3).fill(expect.stringMatching(/ 0$/)));

  await runInApps('touch', '/broken');
  await expect.poll(failingApps, { timeout: 70_000, interval: 3_000 }).toEqual([UP_APP, deployed.name]);
  expect(await siteMetrics()).toEqual(Array(3).fill(expect.stringMatching(/ 1$/)));
  const alarms = () => mailedLines(/^(A site|Sites) of (monitored|sites_).*HTTP 500/);
  await expect.poll(alarms, { timeout: 170_000 }).toHaveLength(2);
  expect(mailedLines(/node1 is lost/)).toHaveLength(1);

  await runInApps('rm', '/broken');
  await lab.start('node1');
  await expect.poll(failingApps, { timeout: 40_000, interval: 3_000 }).toEqual([]);
  await expect
    .poll(() => mailedLines(/^No longer reported: .*HTTP 500/), { timeout: 170_000 })
    .toHaveLength(2);
  expect(alarms()).toHaveLength(2);
  expect(mailedLines(/no longer in maintenance/)).toHaveLength(1);
}, 540_000);

it('a site that fails during a deploy raises an alarm only if it still fails afterwards', async () => {
  const point = await arm('node2', 'end:health@node3', 'wait');
  const deploying = deploy('node2', deployed.http, '--master', 'node3');
  await point.reached();
  await runInApps('touch', '/broken');
  // The alarm and the recovery of the other app show that enough checks have run.
  await expect.poll(failingApps, { timeout: 30_000 }).toEqual([UP_APP]);
  await must('node3', 'docker', 'exec', `${UP_APP}-web-1`, 'rm', '/broken');
  await expect.poll(failingApps, { timeout: 30_000 }).toEqual([]);
  await point.release();
  await deploying;
  await expect.poll(failingApps, { timeout: 30_000 }).toEqual([deployed.name]);
});
