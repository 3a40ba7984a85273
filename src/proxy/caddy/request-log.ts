// Caddy logs each request, without its headers, to a file in memory that the peer archives.
import { asObject, type JsonObject, stringsIn } from '../../lib/json.ts';

/** Returns the path of the log. Caddy renames it at 4 MB, and retains three earlier files. */
export const requestLogPath = (run: string): string => `${run}/requests/requests.log`;

const ACCESS_LOGS = 'http.log.access';

const OMITTED_FIELDS = [
  ...['headers', 'tls', 'proto', 'remote_ip', 'remote_port', 'transfer_encoding'].map(
    (name) => `request>${name}`,
  ),
  'bytes_read',
  'user_id',
  'size',
  'resp_headers',
  'error',
];

/** Adds the request log to a configuration. A site that sends its access log elsewhere is left out. */
export function withRequestLog<Config extends JsonObject>(config: Config, run: string): Config {
  const logging = asObject(config.logging);
  const logs = asObject(logging.logs);
  const own = {
    include: [ACCESS_LOGS],
    exclude: stringsIn(asObject(logs.default).exclude).filter((name) => name.startsWith(`${ACCESS_LOGS}.`)),
    writer: {
      output: 'file',
      filename: requestLogPath(run),
      roll_size_mb: 4,
      roll_keep: 3,
      roll_gzip: false,
    },
    encoder: {
      format: 'filter',
      wrap: { format: 'json', message_key: '', level_key: '' },
      fields: Object.fromEntries(OMITTED_FIELDS.map((field) => [field, { filter: 'delete' }])),
    },
  };
  return { ...config, logging: { ...logging, logs: { ...logs, 'covey-requests': own } } };
}
