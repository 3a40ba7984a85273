import { request } from 'node:http';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';

/** What Caddy's admin API answers. */
export interface Answer {
  status: number;
  body: string;
}

/**
 * Asks Caddy's admin API by its unix socket.
 * @throws CoveyError `unavailable` when it does not answer
 */
export function askCaddy(
  socketPath: string,
  path: string,
  signal: AbortSignal,
  sent?: { type: string; text: string },
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const fail = (cause: unknown) =>
      reject(
        new CoveyError('unavailable', `Caddy is not responding on ${socketPath}.`, {
          cause,
          hint: 'Check that the container covey-caddy is running on the node.',
        }),
      );
    const call = request(
      {
        socketPath,
        // Caddy opens its admin socket anew with each configuration, and closes the connections
        // that it had.
        agent: false,
        path,
        method: sent ? 'POST' : 'GET',
        // Caddy checks the host of admin requests; over a unix socket it expects none of its own.
        headers: { ...(sent && { 'content-type': sent.type }), host: '' },
        signal,
      },
      (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('error', fail);
        response.on('end', () =>
          resolve({ status: response.statusCode ?? 500, body: Buffer.concat(chunks).toString('utf8') }),
        );
      },
    );
    call.on('error', fail);
    call.end(sent?.text);
  });
}

/** @throws CoveyError `invalid` with Caddy's own words where it has refused */
export function assertTaken({ status, body }: Answer): void {
  if (status >= 300) throw rejectedByCaddy(reason(body));
}

/** Returns the error for a configuration that Caddy rejected for the given reason. */
export function rejectedByCaddy(why: string): CoveyError {
  return new CoveyError('invalid', joinSentences([`Caddy rejected the configuration: ${why}`]));
}

/** Caddy answers `{"error": "..."}`. */
function reason(body: string): string {
  try {
    const parsed: unknown = JSON.parse(body);
    if (typeof parsed === 'object' && parsed !== null && 'error' in parsed) return String(parsed.error);
  } catch {
    // not JSON: its text is the best we have
  }
  return body.trim();
}

/**
 * Caddy's own words in what its command prints: `Error: …` of older versions, a line of its log of
 * newer ones; where there is neither, all that is no log.
 */
export function refusalIn(printed: string): string {
  const lines = printed.split('\n').filter((line) => line.trim() !== '');
  const read = lines.map((line) => ({ line, logged: logged(line) }));
  const said = read.flatMap(({ line, logged }) => {
    if (line.startsWith('Error:')) return [line];
    if (logged?.level !== 'error') return [];
    return [[logged.msg, logged.error].filter(Boolean).join(': ')];
  });
  const others = read.flatMap(({ line, logged }) => (logged ? [] : [line.trim()]));
  return [...new Set(said.length > 0 ? said : others)].join('; ') || 'no reason was given';
}

const logLine = z.object({ level: z.string(), msg: z.string().default(''), error: z.string().default('') });

function logged(line: string): z.output<typeof logLine> | undefined {
  try {
    return logLine.safeParse(JSON.parse(line)).data;
  } catch {
    return undefined; // it is no JSON, and so no line of the log
  }
}
