import { createHmac } from 'node:crypto';
import type { WebhookFormat } from '../../config/kinds.ts';

/** One message; `id` is the same each time that it is sent. */
export interface Message {
  id: string;
  kind: string;
  /** For people. What is in it may come from anybody: no receiver is to take it for markup. */
  text: string;
  /** For programs. */
  body: string;
}

interface Request {
  method: 'POST' | 'PUT';
  url: URL;
  headers: Record<string, string>;
  body: string;
}

interface Receiving {
  url: URL;
  format: WebhookFormat;
  /** What `json` is signed with, and the token by which others let covey in. */
  secret: string | undefined;
}

/** What a receiver is sent of a message, as it wants it. */
export const requestFor = (receiver: Receiving, message: Message): Request =>
  formats[receiver.format](receiver, message);

const JSON_TYPE = { 'Content-Type': 'application/json' };

/** So much of a text is told to people, in characters; ntfy makes a file of longer ones. */
const LONGEST = 2_000;

const short = (text: string): string => (text.length <= LONGEST ? text : `${text.slice(0, LONGEST - 1)}…`);

const bearer = (secret: string | undefined): Record<string, string> =>
  secret === undefined ? {} : { Authorization: `Bearer ${secret}` };

const formats: Record<WebhookFormat, (receiver: Receiving, message: Message) => Request> = {
  json: ({ url, secret }, { id, kind, body }) => ({
    method: 'POST',
    url,
    body,
    headers: {
      ...JSON_TYPE,
      'X-Covey-Kind': kind,
      'X-Covey-Delivery': id,
      ...(secret !== undefined && { 'X-Covey-Signature': signature(secret, body) }),
    },
  }),

  slack: ({ url }, { text }) => ({
    method: 'POST',
    url,
    headers: JSON_TYPE,
    // These three characters are all that Slack reads as more than text; without `mrkdwn` also `*`.
    body: JSON.stringify({
      text: short(text).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;'),
      mrkdwn: false,
      link_names: false,
      unfurl_links: false,
      unfurl_media: false,
    }),
  }),

  // The same id is one message to it, however often it comes.
  matrix: ({ url, secret }, { id, text }) => ({
    method: 'PUT',
    url: new URL(`${url.pathname.replace(/\/$/, '')}/${encodeURIComponent(id)}${url.search}`, url),
    headers: { ...JSON_TYPE, ...bearer(secret) },
    // A body alone is no markup, and with no mentions named `@room` wakes up nobody.
    body: JSON.stringify({ msgtype: 'm.text', body: short(text), 'm.mentions': {} }),
  }),

  ntfy: ({ url, secret }, { kind, text }) => ({
    method: 'POST',
    url,
    body: short(text),
    headers: { 'Content-Type': 'text/plain; charset=utf-8', 'X-Title': `covey: ${kind}`, ...bearer(secret) },
  }),
};

/** As GitHub and others sign: the receiver makes the same of the body as it came, and compares. */
export function signature(secret: string, body: string): string {
  return `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`;
}
