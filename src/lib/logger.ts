import {
  type DestinationStream,
  type Logger as PinoLogger,
  pino,
  stdSerializers,
  stdTimeFunctions,
} from 'pino';
import { REDACTED, redactText } from './redact.ts';

/** The log levels, from least to most verbose. */
export const logLevels = ['silent', 'fatal', 'error', 'warn', 'info', 'debug', 'trace'] as const;
export type Logger = PinoLogger;

const secretKeys = ['token', 'password', 'secret', 'authorization', 'X-Consul-Token'];

/**
 * Redacts a serialized line, so that no field, message or child binding can bypass it. pino's own
 * redaction throws if a field is a Buffer or a URL.
 */
function redactLine(line: string): string {
  if (!secretKeys.some((key) => line.includes(`"${key}":`))) return redactText(line);
  const entry = JSON.parse(line, (key, value) => (secretKeys.includes(key) ? REDACTED : value));
  return redactText(`${JSON.stringify(entry)}\n`);
}

/** Returns a logger that writes one JSON object per line, with secrets redacted. */
export function createLogger(
  options: { level: (typeof logLevels)[number]; name?: string },
  destination: DestinationStream = pino.destination(1),
): Logger {
  return pino(
    {
      level: options.level,
      base: options.name === undefined ? {} : { node: options.name },
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { err: stdSerializers.err, error: stdSerializers.err },
      hooks: { streamWrite: redactLine },
    },
    destination,
  );
}
