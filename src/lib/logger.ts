import {
  type DestinationStream,
  type Logger as PinoLogger,
  pino,
  stdSerializers,
  stdTimeFunctions,
} from 'pino';
import { REDACTED, redactText } from './redact.ts';

/** The levels of the log, from nothing to everything. */
export const logLevels = ['silent', 'fatal', 'error', 'warn', 'info', 'debug', 'trace'] as const;
export type LogLevel = (typeof logLevels)[number];
export type Logger = PinoLogger;

const secretKeys = ['token', 'password', 'secret', 'authorization', 'X-Consul-Token'];
// pino's wildcards stand for one level each.
const secretPaths = ['', '*.', '*.*.', '*.*.*.'].flatMap((prefix) =>
  secretKeys.map((key) => (/^\w+$/.test(key) ? `${prefix}${key}` : `${prefix.replace(/\.$/, '')}["${key}"]`)),
);

/** One JSON object a line on standard output (or `destination`), without secrets. */
export function createLogger(
  options: { level: LogLevel; name?: string },
  destination: DestinationStream = pino.destination(1),
): Logger {
  return pino(
    {
      level: options.level,
      base: options.name === undefined ? {} : { node: options.name },
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { err: stdSerializers.err, error: stdSerializers.err },
      redact: { paths: secretPaths, censor: REDACTED },
      // On the finished line, so that no field, message or child's binding gets past it.
      hooks: { streamWrite: redactText },
    },
    destination,
  );
}
