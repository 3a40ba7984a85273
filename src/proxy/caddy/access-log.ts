// Parses the access logs that Caddy writes to its output, for the request counts and the log archive.
import { z } from 'zod';
import { SITE_CHECK_USER_AGENT } from '../../app/definition/checks.ts';
import { readJson } from '../../lib/json.ts';

export interface AccessEntry {
  app: string;
  client: string;
  method: string;
  host: string;
  uri: string;
  status: number;
  ms: number;
  /** A stream lasts as long as the client wants, so its duration is not a response time. */
  isStream: boolean;
  /** Whether the request has the user agent of covey's own checks. Any client can send that. */
  isCheck: boolean;
}

const LOGGER_PREFIX = 'http.log.access.';

const optionalText = z.string().default('');

const accessLogSchema = z.object({
  logger: z.string().startsWith(LOGGER_PREFIX),
  request: z.object({ host: z.string(), client_ip: optionalText, method: optionalText, uri: optionalText }),
  duration: z.number(),
  status: z.number(),
  resp_headers: z.object({ 'Content-Type': z.array(z.string()).optional() }).optional(),
});

/** Parses a line of an app's access log. Returns undefined for any other output of Caddy. */
export function parseAccessLine(line: string): AccessEntry | undefined {
  const data = line.includes(`"${LOGGER_PREFIX}`) ? readJson(line, accessLogSchema) : undefined;
  if (data === undefined) return undefined;
  const { logger, request, duration, status, resp_headers: headers } = data;
  // An app's additional logs are named `APP/NAME`.
  const [app = ''] = logger.slice(LOGGER_PREFIX.length).split('/', 1);
  return {
    app,
    client: request.client_ip,
    method: request.method,
    host: request.host,
    uri: request.uri,
    status,
    ms: duration * 1_000,
    isStream: status === 101 || (headers?.['Content-Type']?.[0]?.startsWith('text/event-stream') ?? false),
    isCheck: line.includes(`"User-Agent":["${SITE_CHECK_USER_AGENT}"]`),
  };
}
