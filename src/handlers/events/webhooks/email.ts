import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import type { SendMailOptions } from 'nodemailer';
import { CoveyError } from '../../../lib/errors.ts';
import { unlessAborted } from '../../../lib/unless-aborted.ts';
import { textWithLink, truncateMessageText, type WebhookMessage } from './formats.ts';
import { type NotificationChannel, receiverNameOf, type WebhookDeliveryLimits } from './queue.ts';

interface EmailReceiver {
  /** `smtps://` for TLS, or `smtp://` for STARTTLS. */
  url: URL;
  from: string;
  to: readonly string[];
  user: string | undefined;
  secret: string | undefined;
  /** The CA of the server's certificate, as PEM. If undefined, Node.js uses its default CAs. */
  ca: string | undefined;
  /** Does not use STARTTLS. */
  plaintext: boolean;
}

/** The event kinds of an email channel without `kinds`. */
export const DEFAULT_EMAIL_KINDS = ['problem', 'node.lost', 'node.back', 'app.takeover', 'operation.failed'];

/** The retries span 21 minutes, which outlasts greylisting. */
const EMAIL_DELIVERY_LIMITS: WebhookDeliveryLimits = {
  timeout: 30_000,
  tries: 9,
  retryDelay: 5_000,
  maxAge: 1_800_000,
  maxQueued: 1_000,
  batch: { gather: 10_000, spacing: 60_000 },
};

const MAX_SUBJECT_LENGTH = 120;
const MAX_LISTED_EVENTS = 200;

/** The fields that nodemailer adds to its errors. */
interface SmtpError extends Error {
  code?: string | undefined;
  responseCode?: number | undefined;
  recipient?: string | undefined;
  rejectedErrors?: SmtpError[] | undefined;
}

const isPermanent = ({ responseCode = 0 }: SmtpError): boolean => responseCode >= 500;

export function createEmailChannel(receiver: EmailReceiver): NotificationChannel {
  return {
    name: receiverNameOf(receiver.url),
    limits: EMAIL_DELIVERY_LIMITS,
    prepare: (messages) => {
      const mail = composeEmail(receiver, messages);
      let recipients = [...receiver.to];
      const refusals: SmtpError[] = [];
      return async (signal) => {
        const envelope = { from: receiver.from, to: recipients };
        const rejections = await submit(receiver, { ...mail, envelope }, signal);
        // A retry goes only to the recipients that the server has deferred.
        const deferrals = rejections.filter((each) => !isPermanent(each));
        recipients = deferrals.flatMap(({ recipient }) => recipient ?? []);
        refusals.push(...rejections.filter(isPermanent));
        const [failure] = [...deferrals, ...refusals];
        if (failure) throw deliveryError(receiver, failure);
      };
    },
  };
}

const domainOf = (address: string): string => address.slice(address.lastIndexOf('@') + 1);

const withoutControls = (text: string): string => text.replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ');

function composeEmail({ from, to }: EmailReceiver, messages: readonly WebhookMessage[]): SendMailOptions {
  const count = messages.length > 1 ? `${messages.length} events: ` : '';
  const summary = truncateMessageText(withoutControls(messages[0]?.text ?? ''), MAX_SUBJECT_LENGTH);
  const paragraphs = messages.slice(0, MAX_LISTED_EVENTS).map(({ at, kind, text, link }) => {
    return `${new Date(at).toISOString().slice(0, 19)}Z ${kind}\n${textWithLink({ text: withoutControls(text), link })}`;
  });
  if (messages.length > MAX_LISTED_EVENTS)
    paragraphs.push(`Events not listed: ${messages.length - MAX_LISTED_EVENTS}.`);
  paragraphs.push(`Sent by ${messages[0]?.from}. Run \`covey status\` for the current state.`);
  return {
    from: { name: 'covey', address: from },
    to: [...to],
    subject: `[covey] ${count}${summary}`,
    text: `${paragraphs.join('\n\n')}\n`,
    // Retries have the same ID, so that a mailbox can discard a duplicate.
    messageId: `<${randomUUID()}@${domainOf(from)}>`,
    headers: { 'Auto-Submitted': 'auto-generated' },
  };
}

/** Submits an email over a new connection. Returns an error for each rejected recipient. */
async function submit(
  receiver: EmailReceiver,
  mail: SendMailOptions,
  signal: AbortSignal,
): Promise<SmtpError[]> {
  const { createTransport } = await import('nodemailer');
  const { url, user, secret, ca, plaintext } = receiver;
  const secure = url.protocol === 'smtps:';
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const port = Number(url.port || (secure ? 465 : 587));
  // nodemailer accepts no signal, so covey owns the socket. `once` and `sendMail` throw its errors.
  const connection = connect({ host, port }).on('error', () => undefined);
  try {
    await once(connection, 'connect', { signal });
    const transport = createTransport({
      connection,
      // Without a dot in the host name, the greeting would be [127.0.0.1], which Google's relay rejects.
      name: domainOf(receiver.from),
      host,
      port,
      secure,
      requireTLS: !plaintext,
      ignoreTLS: plaintext,
      ...(ca !== undefined && { tls: { ca } }),
      ...(user !== undefined && { auth: { user, pass: secret } }),
    });
    return (await unlessAborted(transport.sendMail(mail), signal)).rejectedErrors ?? [];
  } catch (thrown) {
    if (signal.aborted)
      throw new CoveyError('timeout', `The mail server ${receiverNameOf(url)} did not respond in time.`, {
        hint: 'Port 465 needs `smtps://`. If the hosting provider blocks ports 25, 465 and 587, use port 2525 or a webhook.',
      });
    const error = thrown as SmtpError;
    if (error.code === 'EENVELOPE' && error.rejectedErrors?.length) return error.rejectedErrors;
    throw deliveryError(receiver, error);
  } finally {
    connection.destroy();
  }
}

function deliveryError({ url }: EmailReceiver, error: SmtpError): CoveyError {
  const name = receiverNameOf(url);
  const code = isPermanent(error) ? 'refused' : 'unavailable';
  // The server's response is omitted, because it may quote the credentials.
  if (error.code === 'EAUTH')
    return new CoveyError(
      code,
      `The mail server ${name} rejected the login (SMTP ${error.responseCode ?? 'error'}).`,
      {
        hint: 'Check `user` and the password in the `webhooks` settings.',
      },
    );
  const recipient = error.recipient ? ` to ${error.recipient}` : '';
  const cause = truncateMessageText(withoutControls(error.message || String(error.code)));
  return new CoveyError(code, `Cannot send email${recipient} through ${name}: ${cause}`, {
    hint: 'Check the `webhooks` settings. `smtp://` requires STARTTLS, and `smtps://` uses TLS from the start.',
  });
}
