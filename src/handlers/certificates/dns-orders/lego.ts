import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { z } from 'zod';
import { runCommand } from '../../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { pathExists } from '../../../lib/files.ts';
import { readJson } from '../../../lib/json.ts';
import type { KeyPair } from '../../../proxy/certificates/x509.ts';
import { ORDER_TIMEOUT_MS } from './state.ts';
import { challengeNameOf } from './zones.ts';

export interface LegoOrder {
  /** A host or a wildcard. */
  host: string;
  /** The directory in which lego stores its ACME accounts. Only one order may use it at a time. */
  path: string;
  /** The URL of the ACME directory. */
  ca: string;
  caRoot: string | undefined;
  email: string;
  /** The only DNS servers that lego queries, as `HOST[:PORT]`. */
  nameServers: readonly string[];
  /** Publishes the challenge, and resolves once the CA can read it. The caller removes it. */
  present(value: string, signal: AbortSignal): Promise<void>;
}

/** Further time for the instances behind an anycast address, of which a node reaches only one. */
const VALIDATION_DELAY_SECONDS = 5;

const challengeSchema = z.object({ fqdn: z.string(), value: z.string().regex(/^[\w-]{43}$/) });

/**
 * Orders a certificate with a new key. lego passes the challenge to the peer through its `httpreq`
 * provider, so it works with each of covey's providers and receives no DNS credentials.
 * @throws CoveyError the error of `present`, or those of `runCommand`
 */
export async function orderWithLego(order: LegoOrder, signal: AbortSignal): Promise<KeyPair> {
  const { host, path, ca, caRoot, email, nameServers } = order;
  if (caRoot !== undefined && !(await pathExists(caRoot)))
    throw new CoveyError('not-found', `The file ${caRoot} of the setting \`acme.caRoot\` does not exist.`);
  await mkdir(path, { recursive: true, mode: 0o700 });
  const output = join(path, 'certificates');
  const endpoint = await serveChallengeEndpoint(order, signal);
  try {
    const args = [
      '--accept-tos',
      `--path=${path}`,
      `--server=${ca}`,
      `--email=${email}`,
      `--domains=${host}`,
      '--cert.timeout=90',
      '--dns=httpreq',
      // `present` waits for the name servers. lego's own check fails if one of them is unreachable.
      '--dns.disable-cp',
      ...nameServers.map((server) => `--dns.resolvers=${server}`),
      'run',
    ];
    const env = {
      ...endpoint.env,
      HTTPREQ_HTTP_TIMEOUT: String(ORDER_TIMEOUT_MS / 1_000),
      HTTPREQ_POLLING_INTERVAL: String(VALIDATION_DELAY_SECONDS),
      // A wildcard CNAME record also matches the challenge's name, until the TXT record exists.
      LEGO_DISABLE_CNAME_SUPPORT: 'true',
      ...(caRoot !== undefined && { LEGO_CA_CERTIFICATES: caRoot }),
    };
    await runCommand('lego', args, {
      env,
      signal,
      timeoutMs: ORDER_TIMEOUT_MS,
      label: 'lego',
      redact: withoutProgress,
    });
    const file = join(output, host.replace('*', '_'));
    return { certificate: await readFile(`${file}.crt`, 'utf8'), key: await readFile(`${file}.key`, 'utf8') };
  } catch (thrown) {
    const error = endpoint.error() ?? asCoveyError(thrown);
    // The CA has lost the account, so the next order must register a new one.
    if (error.message.includes('acme:error:accountDoesNotExist'))
      await rm(join(path, 'accounts'), { recursive: true, force: true });
    throw error;
  } finally {
    await endpoint.close();
    await rm(output, { recursive: true, force: true });
  }
}

const withoutProgress = (output: string): string =>
  output.replace(/^[\d/]{10} [\d:]{8} /gm, '').replace(/^(?:\[INFO\]|No key found|Saved key).*\n?/gm, '');

/** Returns the rate limit that a failed order reports, with its end if the CA names one. */
export function parseRateLimit(message: string): { retryAfter: number | undefined } | undefined {
  if (!message.includes('acme:error:rateLimited')) return undefined;
  const [, day, time] = /retry after (\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d)/i.exec(message) ?? [];
  return { retryAfter: Date.parse(`${day}T${time}Z`) || undefined };
}

interface ChallengeEndpoint {
  /** The variables that give lego the address and the password. */
  env: Record<string, string>;
  /** Returns the error of `present`, if it failed. */
  error(): CoveyError | undefined;
  /** Aborts `present` and waits for it. */
  close(): Promise<void>;
}

/** Listens on loopback for the challenge of one order. */
async function serveChallengeEndpoint(
  { host, present }: LegoOrder,
  signal: AbortSignal,
): Promise<ChallengeEndpoint> {
  const password = randomBytes(32).toString('hex');
  const closing = new AbortController();
  const responses: Promise<unknown>[] = [];
  let error: CoveyError | undefined;

  async function statusFor(request: IncomingMessage): Promise<number> {
    if (request.url === '/cleanup') return 200;
    const challenge = readJson(await text(request), challengeSchema);
    if (challenge?.fqdn !== `${challengeNameOf(host)}.`) return 400;
    await present(challenge.value, AbortSignal.any([signal, closing.signal]));
    return 200;
  }

  const server = createServer((request, response) => {
    if (request.headers.authorization !== `Basic ${btoa(`lego:${password}`)}`) {
      response.writeHead(401).end();
      return;
    }
    const status = statusFor(request).catch((thrown: unknown) => {
      error = asCoveyError(thrown);
      return 500;
    });
    responses.push(status.then((code) => response.writeHead(code).end()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return {
    env: {
      HTTPREQ_ENDPOINT: `http://127.0.0.1:${port}`,
      HTTPREQ_USERNAME: 'lego',
      HTTPREQ_PASSWORD: password,
    },
    error: () => error,
    close: async () => {
      closing.abort();
      server.close().closeAllConnections();
      await Promise.all(responses);
    },
  };
}
