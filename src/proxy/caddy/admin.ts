import { request } from 'node:http';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import { joinSentences } from '../../lib/output-block.ts';

/** A response of Caddy's admin API. */
export interface CaddyAdminResponse {
  status: number;
  body: string;
}

/**
 * Sends a request to Caddy's admin API through its unix socket.
 * @throws CoveyError `unavailable` if Caddy does not respond
 */
export function callCaddyAdmin(
  socketPath: string,
  path: string,
  signal: AbortSignal,
  payload?: { type: string; text: string },
): Promise<CaddyAdminResponse> {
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
        // Caddy reopens its admin socket for each configuration and closes the existing
        // connections.
        agent: false,
        path,
        method: payload ? 'POST' : 'GET',
        // Caddy checks the Host header of admin requests, and expects an empty one on a unix
        // socket.
        headers: { ...(payload && { 'content-type': payload.type }), host: '' },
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
    call.end(payload?.text);
  });
}

/** @throws CoveyError `invalid` with Caddy's error message if Caddy rejected the request */
export function assertCaddyAccepted({ status, body }: CaddyAdminResponse): void {
  if (status >= 300) throw rejectedByCaddy(reason(body));
}

/** Returns the error for a configuration that Caddy rejected for the given reason. */
export function rejectedByCaddy(why: string): CoveyError {
  return new CoveyError('invalid', joinSentences([`Caddy rejected the configuration: ${why}`]));
}

/** Extracts the message from a response of the form `{"error": "..."}`. */
function reason(body: string): string {
  try {
    const parsed: unknown = JSON.parse(body);
    if (typeof parsed === 'object' && parsed !== null && 'error' in parsed) return String(parsed.error);
  } catch {
    // The body is not JSON, so return it as text.
  }
  return body.trim();
}

/**
 * Extracts the error from the output of the `caddy` command. Older versions print `Error: …`, and
 * newer ones log a JSON line. If there is neither, returns all lines that are not log entries.
 */
export function parseCaddyError(output: string): string {
  const lines = output.split('\n').filter((line) => line.trim() !== '');
  const entries = lines.map((line) => ({ line, logged: readJson(line, logLine) }));
  const errors = entries.flatMap(({ line, logged }) => {
    if (line.startsWith('Error:')) return [line];
    if (logged?.level !== 'error') return [];
    return [[logged.msg, logged.error].filter(Boolean).join(': ')];
  });
  const others = entries.flatMap(({ line, logged }) => (logged ? [] : [line.trim()]));
  return [...new Set(errors.length > 0 ? errors : others)].join('; ') || 'no reason was given';
}

const logLine = z.object({ level: z.string(), msg: z.string().default(''), error: z.string().default('') });
