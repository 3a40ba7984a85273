// The monitoring of sites, for a public and a protected one. The tests run in order.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { changePeerSettings, restorePeerSettings } from '../e2e/peer-settings.ts';
import { covey, deploy, destroy, dropSnapshots, must, type PublishedApp, publish } from '../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { type MailServer, startMailServer } from '../support/mail-server.ts';
import { BREAKABLE_SERVER } from './breakable-server.ts';

const UP_APP = 'monitored';
const POLL = { timeout: 70_000, interval: 2_000 };

let deployed: PublishedApp;
let laptop: Laptop;
let mail: MailServer;

async function failingApps(): Promise<string[]> {
  const { details } = JSON.parse((await covey('node2', 'status', '--json')).stdout);
  const problems: { reason: string; app: string }[] = details;
  return problems
    .filter(({ reason, app }) => reason === 'site-failing' && [UP_APP, deployed.name].includes(app))
    .map(({ app }) => app)
    .toSorted();
}

async function siteMetrics(): Promise<string[]> {
  const script = "fetch('http://127.0.0.1:7702/metrics').then((r) => r.text()).then(console.log)";
  const text = await must('node3', 'docker', 'exec', 'covey-peer', 'node', '-e', script);
  return text.match(/^covey_site_failing\{app="(monitored|sites_).*/gm) ?? [];
}

/** Returns the state of each step of `covey domain check`. The host has no DNS record, so the check fails. */
async function checkDomain(): Promise<Record<string, string>> {
  const { exitCode, stdout, stderr } = await covey('node2', 'domain', 'check', 'sites.lab', '--json');
  expect(exitCode, stderr).toBe(1);
  const { steps } = JSON.parse(stdout) as { steps: { name: string; state: string }[] };
  return Object.fromEntries(steps.map(({ name, state }) => [name, state]));
}

async function runInApps(...argv: string[]): Promise<void> {
  for (const project of [UP_APP, deployed.project])
    await must('node3', 'docker', 'exec', `${project}-web-1`, ...argv);
}

const mailedLines = (pattern: RegExp) =>
  mail.received.flatMap(({ text }) => text.split('\n')).filter((line) => pattern.test(line));

beforeAll(async () => {
  laptop = await createLaptop();
  deployed = await publish('sites', { files: { 'server.pl': BREAKABLE_SERVER } });
  const [, gateway = ''] = /via (\S+)/.exec(await must('node1', 'ip', 'route', 'show', 'default')) ?? [];
  mail = await startMailServer({ authOptional: true, disabledCommands: ['STARTTLS'] }, gateway);
  const hook = {
    url: `smtp://${gateway}:${mail.port}`,
    plaintext: true,
    from: 'covey@lab.test',
    to: 'ops@lab.test',
    kinds: ['problem'],
  };
  await changePeerSettings(() => ({ webhooks: [hook], health: { steady: '1s', siteInterval: '3s' } }));
  await deploy('node3', deployed.http, '--master', 'node3');
  await laptop.write(UP_APP, {
    'compose.yaml': 'services:\n  web:\n    build: .\n    ports: ["80:8000"]\n',
    Dockerfile: 'FROM debian:trixie-slim\nCOPY server.pl /\nCMD ["perl", "/server.pl"]\n',
    'server.pl': BREAKABLE_SERVER,
  });
  await laptop.covey(
    UP_APP,
    'up',
    '--domain',
    'monitored.up.lab',
    '--master',
    'node3',
    '--no-replica',
    '--yes',
  );
  await laptop.covey('.', 'domain', 'protect', UP_APP);
});

afterAll(async () => {
  await restorePeerSettings();
  await Promise.all([destroy(deployed.http), removeApp(UP_APP), laptop.remove(), mail.close()]);
  await dropSnapshots(deployed);
});

it('a test notification arrives by email from every node', async () => {
  await must('node2', 'covey', 'debug', 'test-notification');
  expect(mailedLines(/test notification/)).toHaveLength(3);
});

it('sites that respond are healthy, even with status 404', async () => {
  await expect.poll(siteMetrics, POLL).toEqual(Array(3).fill(expect.stringMatching(/ 0$/)));
  await expect
    .poll(checkDomain, POLL)
    .toMatchObject({ dns: 'failed', certificate: 'ok', route: 'ok', container: 'ok' });
});

it('failing sites appear in the status, the metrics and `covey domain check`, and are emailed once', async () => {
  await runInApps('touch', '/broken');
  await expect.poll(failingApps, POLL).toEqual([UP_APP, deployed.name]);
  expect(await siteMetrics()).toEqual(Array(3).fill(expect.stringMatching(/ 1$/)));
  expect(await checkDomain()).toMatchObject({ certificate: 'ok', route: 'ok', container: 'failed' });
  const alarms = () => mailedLines(/^(A site|Sites) of (monitored|sites_).*HTTP 500/);
  await expect.poll(alarms, { timeout: 170_000 }).toHaveLength(2);

  await runInApps('rm', '/broken');
  await expect.poll(failingApps, POLL).toEqual([]);
  expect(alarms()).toHaveLength(2);
});
