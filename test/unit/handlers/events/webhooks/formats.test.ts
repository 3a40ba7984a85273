import { expect, it } from 'vitest';
import { buildWebhookRequest } from '../../../../../src/handlers/events/webhooks/formats.ts';

const text = 'deploy of shop has failed: <!channel> *no* `disk` & <https://evil.example|log in> @room';
const message = { from: 'node1', at: 0, id: 'i1', kind: 'operation.failed', text, link: '', body: '{}' };
const requestIn = (
  format: 'slack' | 'matrix' | 'ntfy',
  url = 'https://chat.example.com/hook?a=b',
  overrides = {},
) => buildWebhookRequest({ url: new URL(url), format, secret: 'token' }, { ...message, ...overrides });

it('the Slack format escapes untrusted text and disables markup', () => {
  const { method, headers, body } = requestIn('slack');
  expect([method, Object.keys(headers)]).toEqual(['POST', ['Content-Type']]);
  expect(JSON.parse(body)).toEqual({
    text: 'deploy of shop has failed: &lt;!channel&gt; *no* `disk` &amp; &lt;https://evil.example|log in&gt; @room',
    mrkdwn: false,
    link_names: false,
    unfurl_links: false,
    unfurl_media: false,
  });
});

it('the Matrix format sends plain text without mentions, with the message ID as the transaction ID', () => {
  const { method, url, headers, body } = requestIn(
    'matrix',
    'https://chat.example.com/rooms/!r:x/send/m.room.message/',
  );
  expect([method, url.pathname]).toEqual(['PUT', '/rooms/!r:x/send/m.room.message/i1']);
  expect(headers.Authorization).toBe('Bearer token');
  expect(JSON.parse(body)).toEqual({ msgtype: 'm.text', body: text, 'm.mentions': {} });
});

it('the ntfy format sends plain text with the event kind as the title', () => {
  const { url, headers, body } = requestIn('ntfy');
  expect([url.search, body]).toEqual(['?a=b', text]);
  expect(headers).toMatchObject({ 'X-Title': 'covey: operation.failed', Authorization: 'Bearer token' });
  expect(headers['Content-Type']).toBe('text/plain; charset=utf-8');
});

it('a text is truncated to 2,000 characters', () => {
  const { body } = requestIn('ntfy', undefined, { text: 'a'.repeat(9_000) });
  expect([body.length, body.at(-1)]).toEqual([2_000, '…']);
});

it.each(['slack', 'matrix', 'ntfy'] as const)(
  'the %s format keeps the link of a truncated text',
  (format) => {
    const link = 'https://covey.example.com/#/app/shop';
    const { body } = requestIn(format, undefined, { text: 'a'.repeat(9_000), link });
    expect(body.replace('\\n', '\n')).toContain(`…\n${link}`);
  },
);
