import { createHmac } from 'node:crypto';
import type { WebhookFormat } from '../../../config/setting-types.ts';

/** A webhook message. Its `id` stays the same when it is retried. */
export interface WebhookMessage {
  id: string;
  kind: string;
  /** The sending node. */
  from: string;
  /** The time of the event, in Unix milliseconds. */
  at: number;
  /**
   * The human-readable text. It may contain untrusted input, so no receiver may parse it as markup.
   */
  text: string;
  /** The URL of the event's page in the web UI, or empty. */
  link: string;
  /** The JSON body for the format `json`. */
  body: string;
}

interface WebhookRequest {
  method: 'POST' | 'PUT';
  url: URL;
  headers: Record<string, string>;
  body: string;
}

export interface WebhookTarget {
  url: URL;
  format: WebhookFormat;
  /** The signing key for the format `json`, and the bearer token for `matrix` and `ntfy`. */
  secret: string | undefined;
}

/** Builds the HTTP request for a message in the receiver's format. */
export const buildWebhookRequest = (receiver: WebhookTarget, message: WebhookMessage): WebhookRequest =>
  formats[receiver.format](receiver, message);

const JSON_TYPE = { 'Content-Type': 'application/json' };

/** The maximum number of characters in a text. ntfy turns longer messages into attachments. */
const MAX_TEXT_LENGTH = 2_000;

export const truncateMessageText = (text: string, maxLength: number = MAX_TEXT_LENGTH): string =>
  text.length <= maxLength ? text : `${text.slice(0, maxLength - 1)}…`;

/** Returns the text for a person, with the link on its own line. */
export const textWithLink = ({ text, link }: Pick<WebhookMessage, 'text' | 'link'>): string =>
  link ? `${truncateMessageText(text)}\n${link}` : truncateMessageText(text);

const bearer = (secret: string | undefined): Record<string, string> =>
  secret === undefined ? {} : { Authorization: `Bearer ${secret}` };

const formats: Record<WebhookFormat, (receiver: WebhookTarget, message: WebhookMessage) => WebhookRequest> = {
  json: ({ url, secret }, { id, kind, body }) => ({
    method: 'POST',
    url,
    body,
    headers: {
      ...JSON_TYPE,
      'X-Covey-Kind': kind,
      'X-Covey-Delivery': id,
      ...(secret !== undefined && { 'X-Covey-Signature': signWebhookBody(secret, body) }),
    },
  }),

  slack: ({ url }, message) => ({
    method: 'POST',
    url,
    headers: JSON_TYPE,
    // Slack treats only these three characters as control characters. `mrkdwn: false` disables
    // formatting such as `*`.
    body: JSON.stringify({
      text: textWithLink(message).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;'),
      mrkdwn: false,
      link_names: false,
      unfurl_links: false,
      unfurl_media: false,
    }),
  }),

  // Matrix deduplicates requests that have the same transaction ID.
  matrix: ({ url, secret }, message) => ({
    method: 'PUT',
    url: new URL(`${url.pathname.replace(/\/$/, '')}/${encodeURIComponent(message.id)}${url.search}`, url),
    headers: { ...JSON_TYPE, ...bearer(secret) },
    // A plain `body` is not markup, and an empty `m.mentions` keeps `@room` from notifying anyone.
    body: JSON.stringify({ msgtype: 'm.text', body: textWithLink(message), 'm.mentions': {} }),
  }),

  ntfy: ({ url, secret }, message) => ({
    method: 'POST',
    url,
    body: textWithLink(message),
    headers: {
      'Content-Type': 'text/plain; charset=utf-8',
      'X-Title': `covey: ${message.kind}`,
      ...bearer(secret),
    },
  }),
};

/**
 * Signs a body the way GitHub does. The receiver computes the same HMAC over the raw body and
 * compares the two.
 */
export function signWebhookBody(secret: string, body: string): string {
  return `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`;
}
