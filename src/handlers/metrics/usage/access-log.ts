import { z } from 'zod';
import { SITE_CHECK_USER_AGENT } from '../../../app/definition/checks.ts';
import type { LogLine } from '../../../docker/log-lines.ts';
import { readJson } from '../../../lib/json.ts';

/** The limit of DNS. A client can send a longer host to a site that accepts any. */
const MAX_HOST_LENGTH = 253;

export interface LoggedRequest {
  app: string;
  host: string;
  /** The response time. Undefined for a stream. */
  ms: number | undefined;
  isError: boolean;
}

/** A request in Caddy's access log. */
const accessLogSchema = z.object({
  logger: z.string().startsWith('http.log.access.'),
  request: z.object({ host: z.string() }),
  duration: z.number(),
  status: z.number(),
  resp_headers: z.object({ 'Content-Type': z.array(z.string()).optional() }).optional(),
});

/** Parses a line of an app's access log. Returns undefined for any other output of Caddy. */
export function parseAccessLine({ line }: LogLine): LoggedRequest | undefined {
  const text = line.toString('utf8');
  if (!text.includes('"http.log.access.')) return undefined;
  if (text.includes(`"User-Agent":["${SITE_CHECK_USER_AGENT}"]`)) return undefined;
  // Docker splits a line that is longer than 16 KB, and the parts are not valid JSON.
  const data = readJson(text, accessLogSchema);
  if (data === undefined) return undefined;
  const { logger, request, duration, status, resp_headers: headers } = data;
  // An app's additional logs are named `APP/NAME`.
  const [app = ''] = logger.slice('http.log.access.'.length).split('/');
  // A stream lasts as long as the client wants, so its duration is not a response time.
  const isStream = status === 101 || headers?.['Content-Type']?.[0]?.startsWith('text/event-stream');
  return {
    app,
    host: request.host.toLowerCase().replace(/:\d+$/, '').slice(0, MAX_HOST_LENGTH),
    ms: isStream ? undefined : duration * 1_000,
    isError: status >= 500,
  };
}
