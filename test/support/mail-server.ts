import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { SMTPServer, type SMTPServerOptions } from 'smtp-server';

interface ReceivedMail {
  recipients: string[];
  isSecure: boolean;
  user: unknown;
  /** The unfolded header lines. */
  headers: string[];
  /** The body without soft line breaks. */
  text: string;
}

export interface MailServer {
  port: number;
  received: ReceivedMail[];
  close(): Promise<void>;
}

/** Starts an SMTP server on a free port. It stores the emails that it accepts and relays nothing. */
export async function startMailServer(options: SMTPServerOptions, host = '127.0.0.1'): Promise<MailServer> {
  const received: ReceivedMail[] = [];
  const server = new SMTPServer({
    disableReverseLookup: true,
    closeTimeout: 100,
    onData: async (stream, { envelope, secure, user }, done) => {
      const [head = '', ...body] = (await readText(stream)).replaceAll('\r\n', '\n').split('\n\n');
      received.push({
        recipients: envelope.rcptTo.map(({ address }) => address),
        isSecure: secure,
        user,
        headers: head.replaceAll(/\n\s/g, ' ').split('\n'),
        text: body.join('\n\n').replaceAll('=\n', ''),
      });
      done();
    },
    ...options,
  });
  // A client that distrusts the certificate resets its connection. Tests assert the client's error.
  server.on('error', () => undefined);
  const listener = server.listen(0, host);
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  return { port, received, close: () => new Promise((resolve) => server.close(resolve)) };
}
