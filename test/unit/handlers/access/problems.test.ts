import { expect, test } from 'vitest';
import { createTenantView } from '../../../../src/access/tenant-view.ts';
import { statusProblem } from '../../../../src/cluster/status-reasons.ts';
import { redactForTenant } from '../../../../src/handlers/access/guard.ts';
import { problemText, statusTexts } from '../../../../src/lib/problem.ts';
import { createWarning } from '../../../../src/lib/warnings.ts';
import { callAs, foreignApps, guardedCluster, ownApp } from '../../../support/tenants.ts';

const [bank] = foreignApps;
const asTenant = async (call: string, reply: object, request: object = {}) =>
  (await callAs('agency', guardedCluster({ [call]: reply }), call, request))[0];

const mine = statusProblem('replica-late', { app: ownApp, message: 'The message does not name the app.' });
const myNotice = statusProblem('commit-waiting', { app: ownApp, message: 'A commit is waiting.' });
const hidden = [
  statusProblem('cron-job-failed', {
    app: bank,
    message: `Cannot reach ${ownApp} with the password hunter2.`,
  }),
  statusProblem('check-failed', { node: 'n1', message: `${ownApp}: failed; ${bank}: hunter2.` }),
  statusProblem('commit-waiting', { app: bank, message: `Waiting for ${ownApp}.` }),
];

test('a tenant sees a status problem only if they own the app, whichever apps the text names', async () => {
  const details = [...hidden, mine, myNotice];
  const times = [...hidden, mine].map((problem) => ({ problem, text: problem.message, until: 5 }));
  expect(await asTenant('Status', { details, ...statusTexts(details), times })).toEqual({
    details: [mine, myNotice],
    problems: [mine.message],
    kinds: ['replica'],
    notices: [myNotice.message],
    times: times.slice(-1),
    balanced: [],
  });
});

test.each(['Outdated', 'History'])('a tenant sees only the problems of their apps in %s', async (call) => {
  const details = [...hidden, mine];
  const reply = { details, problems: details.map(problemText) };
  expect(await asTenant(call, reply, { app: '', limit: 0 })).toMatchObject({
    details: [mine],
    problems: [mine.message],
  });
});

test("other apps and node addresses are redacted in a tenant's own problem", async () => {
  const clash = { app: ownApp, message: `It clashes with ${bank}.`, fix: 'Check 10.9.8.2.' };
  expect(
    await asTenant('Status', { details: [statusProblem('proxy-config-rejected', clash)] }),
  ).toMatchObject({
    details: [{ app: ownApp, message: 'It clashes with another app.', fix: 'Check n2.' }],
    problems: ['It clashes with another app. Check n2.'],
  });
});

test("the kind and reason are not redacted if they match the name of another app's volume", () => {
  const other = { name: bank, project: 'bank', repo: '', master: 'n1', volumes: ['replica'] };
  const tenantView = createTenantView('agency', {
    apps: [{ ...other, owner: undefined, slave: undefined }],
    nodes: [],
  });
  expect(redactForTenant({ ...mine, message: 'It uses replica.' }, tenantView)).toEqual({
    ...mine,
    message: 'It uses another app.',
  });
});

test("a warning's constants are not redacted if they match the names of another app's volumes", () => {
  const volumes = ['images', 'release', 'warning'];
  const other = { name: bank, project: 'bank', repo: '', master: 'n1', volumes };
  const tenantView = createTenantView('agency', {
    apps: [{ ...other, owner: undefined, slave: undefined }],
    nodes: [],
  });
  const warning = createWarning('images-rebuilt', { subject: bank, message: 'Rebuilt.' });
  expect(redactForTenant(warning, tenantView)).toEqual({ ...warning, subject: 'another app' });
});
