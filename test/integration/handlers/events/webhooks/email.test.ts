import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SMTPServerOptions } from 'smtp-server';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { initCa, issueCertificate } from '../../../../../src/rpc/ca.ts';
import { startMailServer } from '../../../../support/mail-server.ts';
import { useSenders } from './senders.ts';

const PASSWORD = 'correct horse';
const TO = ['anna@ops.test', 'bob@ops.test'];
const { cleanup, startSender } = useSenders();
const { signal } = new AbortController();
let dir: string;
let tls: { cert: Buffer; key: Buffer };

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-mail-'));
  await initCa({ dir });
  const { cert, key } = await issueCertificate({ name: 'mail', role: 'peer', dir, out: dir });
  tls = { cert: await readFile(cert), key: await readFile(key) };
});
afterAll(() => rm(dir, { recursive: true }));

const smtpError = (responseCode: number, text = 'No') => Object.assign(new Error(text), { responseCode });

async function setUp(options: SMTPServerOptions = {}, settings: object = {}, limits: object = {}) {
  const logins: unknown[] = [];
  const { port, received, close } = await startMailServer({
    ...tls,
    onAuth: ({ username, password }, _, done) => {
      logins.push(username);
      if (password === PASSWORD) done(null, { user: username });
      else done(smtpError(535, `Wrong password ${password}`));
    },
    ...options,
  });
  cleanup.add(close);
  const url = `${options.secure ? 'smtps' : 'smtp'}://localhost:${port}`;
  const hook = {
    url,
    from: 'covey@ops.test',
    to: TO,
    user: 'covey',
    secret: PASSWORD,
    ca: join(dir, 'ca.pem'),
    ...settings,
  };
  const sender = await startSender([hook], { limits: { batch: { gather: 10, spacing: 10 }, ...limits } });
  const fail = (text: string) => sender.operation('r', 'failed', { error: new Error(text) });
  const waitForMails = (count: number) =>
    expect.poll(() => received, { timeout: 10_000 }).toHaveLength(count);
  return { ...sender, url, received, logins, fail, waitForMails };
}

test.each([
  ['STARTTLS', false],
  ['TLS', true],
])('an email reaches all recipients with %s and a login', async (_, secure) => {
  const { made, url, received } = await setUp({ secure });
  expect(await made.sendTest(signal)).toEqual([{ node: 'node1', receiver: url }]);
  expect(received).toMatchObject([{ recipients: TO, isSecure: true, user: 'covey' }]);
  expect(received[0]?.headers).toContain('Subject: [covey] This is a test notification from node1.');
});

test("the greeting names the sender's domain", async () => {
  const greetings: string[] = [];
  const { made } = await setUp({
    onMailFrom: (_, { hostNameAppearsAs }, done) => {
      greetings.push(hostNameAppearsAs);
      done();
    },
  });
  await made.sendTest(signal);
  expect(greetings).toEqual(['ops.test']);
});

test('`plaintext` sends through a relay without TLS', async () => {
  const { made, received } = await setUp(
    { authOptional: true },
    { plaintext: true, user: undefined, secret: undefined },
  );
  await made.sendTest(signal);
  expect(received).toMatchObject([{ isSecure: false }]);
});

test.each([
  ['has no STARTTLS', { disabledCommands: ['STARTTLS'], allowInsecureAuth: true }, {}, /STARTTLS/],
  ['is not trusted after STARTTLS', {}, { ca: undefined }, /certificate/],
  ['is not trusted with TLS', { secure: true }, { ca: undefined }, /certificate/],
])('a server that %s gets no password and no email', async (_, options, settings, error) => {
  const { made, received, logins } = await setUp(options, settings);
  expect(await made.sendTest(signal)).toMatchObject([{ error: expect.stringMatching(error) }]);
  expect([received, logins]).toEqual([[], []]);
});

test('a server that sends no greeting causes a timeout', async () => {
  const { made } = await setUp({ onConnect: () => undefined }, {}, { timeout: 200 });
  expect(await made.sendTest(signal)).toMatchObject([{ error: expect.stringContaining('did not respond') }]);
});

test('a rejected password is not logged, even if the server quotes it', async () => {
  const { fail, lines } = await setUp({}, { secret: 'geheim' });
  fail('no disk');
  await expect
    .poll(() => JSON.stringify(lines), { timeout: 10_000 })
    .toContain('rejected the login (SMTP 535)');
  expect(JSON.stringify(lines)).not.toContain('geheim');
});

test("line breaks in an event's text add no header and no recipient", async () => {
  const { operation, received, waitForMails } = await setUp();
  operation('r', 'failed', { app: 'x\r\nBcc: eve@ops.test\r\n.\r\nlast' });
  await waitForMails(1);
  expect(received).toMatchObject([{ recipients: TO, text: expect.stringContaining('last') }]);
  expect(received[0]?.headers.filter((line) => /^bcc/i.test(line))).toEqual([]);
});

test('a retry goes only to the deferred recipients, and a rejected one does not block the others', async () => {
  const responses: Record<string, number[]> = {
    'anna@ops.test': [451],
    'bob@ops.test': [451, 451],
    'gone@ops.test': [550],
  };
  const onRcptTo: SMTPServerOptions['onRcptTo'] = ({ address }, _, done) => {
    const code = responses[address]?.shift();
    done(code ? smtpError(code) : undefined);
  };
  const { fail, received, waitForMails } = await setUp({ onRcptTo }, { to: Object.keys(responses) });
  fail('no disk');
  await waitForMails(2);
  expect(received.map(({ recipients }) => recipients)).toEqual([['anna@ops.test'], ['bob@ops.test']]);
});

test('300 failures share one email, routine events are omitted, and the next email is delayed', async () => {
  const { fail, operation, received, waitForMails } = await setUp(
    {},
    {},
    { batch: { gather: 10, spacing: 1_000 } },
  );
  const startedAt = performance.now();
  operation('routine', 'done');
  for (let index = 0; index < 300; index++) fail(`error ${index}`);
  await waitForMails(1);
  expect(received[0]?.text).toMatch(/error 0\n.*error 199\n\nEvents not listed: 100\./s);
  fail('later');
  await waitForMails(2);
  expect(performance.now() - startedAt).toBeGreaterThan(1_000);
});
