import { expect, it } from 'vitest';
import { requestFor } from '../../../src/peer/webhooks/formats.ts';

const text = 'deploy of shop has failed: <!channel> *no* `disk` & <https://evil.example|log in> @room';
const message = { id: 'i1', kind: 'operation.failed', text, body: '{}' };
const to = (format: 'slack' | 'matrix' | 'ntfy', url = 'https://chat.example.com/hook?a=b', more = {}) =>
  requestFor({ url: new URL(url), format, secret: 'token' }, { ...message, ...more });

it('what others have written stays text in Slack', () => {
  const { method, headers, body } = to('slack');
  expect([method, Object.keys(headers)]).toEqual(['POST', ['Content-Type']]);
  expect(JSON.parse(body)).toEqual({
    text: 'deploy of shop has failed: &lt;!channel&gt; *no* `disk` &amp; &lt;https://evil.example|log in&gt; @room',
    mrkdwn: false,
    link_names: false,
    unfurl_links: false,
    unfurl_media: false,
  });
});

it('stays text in Matrix, where it calls nobody, and comes under one id', () => {
  const { method, url, headers, body } = to(
    'matrix',
    'https://chat.example.com/rooms/!r:x/send/m.room.message/',
  );
  expect([method, url.pathname]).toEqual(['PUT', '/rooms/!r:x/send/m.room.message/i1']);
  expect(headers.Authorization).toBe('Bearer token');
  expect(JSON.parse(body)).toEqual({ msgtype: 'm.text', body: text, 'm.mentions': {} });
});

it('stays text in ntfy, which is told the kind as a title', () => {
  const { url, headers, body } = to('ntfy');
  expect([url.search, body]).toEqual(['?a=b', text]);
  expect(headers).toMatchObject({ 'X-Title': 'covey: operation.failed', Authorization: 'Bearer token' });
  expect(headers['Content-Type']).toBe('text/plain; charset=utf-8');
});

it('is cut where it is long', () => {
  const { body } = to('ntfy', undefined, { text: 'a'.repeat(9_000) });
  expect([body.length, body.at(-1)]).toEqual([2_000, '…']);
});
