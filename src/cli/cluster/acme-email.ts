// The ACME email of `covey cluster init`, which becomes the cluster setting `acme.email`.

import { CoveyError } from '../../lib/errors.ts';
import { connectToPeer } from '../../rpc/connection.ts';
import { DEFAULT_PEER_PORT } from '../../rpc/dial.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { TlsMaterial } from '../../rpc/tls.ts';
import { promptOnTerminal } from '../prompt.ts';

const EMAIL = /^[\w.+'-]{1,64}@[A-Za-z0-9.-]{1,189}$/;
const QUESTION = "Email address for the Let's Encrypt account (optional): ";
const STORE_TIMEOUT_MS = 40_000;

/** Errors: `invalid`. An empty text means no address. */
export function assertAcmeEmail(text: string): void {
  if (text === '' || EMAIL.test(text)) return;
  throw new CoveyError('invalid', `${JSON.stringify(text.slice(0, 100))} is not a valid email address.`, {
    hint: 'Use an address such as ops@example.com.',
  });
}

/** Returns an empty text if the user enters none, or if there is no terminal. */
export async function promptForAcmeEmail(signal: AbortSignal): Promise<string> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return '';
  for (;;) {
    const answer = await promptOnTerminal(QUESTION, signal);
    if (answer === '' || EMAIL.test(answer)) return answer;
    process.stderr.write('That is not a valid email address. Press Enter to continue without one.\n');
  }
}

export async function storeAcmeEmail(
  email: string,
  host: string,
  tls: TlsMaterial,
  signal: AbortSignal,
): Promise<void> {
  const connection = connectToPeer({ host, port: DEFAULT_PEER_PORT }, { tls });
  try {
    await connection.call(
      clusterMethods.SetConfig,
      { set: { 'acme.email': email } },
      { signal, deadline: STORE_TIMEOUT_MS },
    );
  } finally {
    connection.close();
  }
}
