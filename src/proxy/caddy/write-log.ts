// Caddy logs each finished writing request to a small file that the peer follows. No request waits for the peer.
import { asObject, type JsonObject, objectsIn, stringsIn } from '../../lib/json.ts';
import { ACCESS_LOGGERS_VARIABLE, HOLD_MARKER_VARIABLE } from '../../render/caddy.ts';
import type { ConditionalRoute } from './conditional-route.ts';

/** The methods of the requests that covey treats as reads. */
export const READING_METHODS: readonly string[] = ['GET', 'HEAD', 'OPTIONS'];

/** Returns the path of the log. Caddy renames it at 1 MB, and starts a new one. */
export const writeLogPath = (run: string): string => `${run}/writes/writes.log`;

const LOGGER = 'covey-writes';

/** Matches a line of the log, and captures the app's `holdId`. */
export const WRITE_LOG_ENTRY = new RegExp(`\\.${LOGGER}\\.([0-9a-f]+)"`, 'g');

/** For a writing request, this Caddy variable has the name of the variable that selects the access logs. */
const SELECTOR_VARIABLE = 'covey_log_selector';

const LOGGER_NAMES_VARIABLE = 'access_logger_names';

export const markWritesRoute: ConditionalRoute = {
  match: [{ not: [{ method: READING_METHODS }] }],
  handle: [{ handler: 'vars', [SELECTOR_VARIABLE]: LOGGER_NAMES_VARIABLE }],
};

export const isAccessLoggersHandler = (handler: JsonObject): boolean =>
  handler.handler === 'vars' && ACCESS_LOGGERS_VARIABLE in handler;

/**
 * Makes a site's marker add the write log to the access logs of a writing request. Caddy expands the
 * name of a variable, so the site needs no further route, which would prolong each reload.
 */
export function withWriteLogging(marker: JsonObject, siteHandlers: readonly JsonObject[]): JsonObject {
  const own = siteHandlers.find(isAccessLoggersHandler)?.[ACCESS_LOGGERS_VARIABLE];
  if (own === undefined) return marker;
  return { ...marker, ...writeLogVariable(marker, String(own).split(' ').map(decodeURIComponent)) };
}

const writeLogVariable = (marker: JsonObject, own: readonly string[]): JsonObject => ({
  [`{http.vars.${SELECTOR_VARIABLE}}`]: [...own, `${LOGGER}.${marker[HOLD_MARKER_VARIABLE]}`],
});

/**
 * Returns a site's routes in which `log_name` and `log_skip` do not hide a writing request from the write
 * log. A skipped one then reaches only that log.
 */
export function withUnhiddenWrites(routes: JsonObject[], marker: JsonObject): JsonObject[] {
  function repairOf(handler: JsonObject): JsonObject[] {
    if (handler.handler !== 'vars') return [];
    if (LOGGER_NAMES_VARIABLE in handler)
      return [{ handler: 'vars', ...writeLogVariable(marker, stringsIn(handler[LOGGER_NAMES_VARIABLE])) }];
    if (!('log_skip' in handler)) return [];
    const unskip = { handler: 'vars', log_skip: false, ...writeLogVariable(marker, []) };
    return [{ handler: 'subroute', routes: [{ match: markWritesRoute.match, handle: [unskip] }] }];
  }
  return routes.map((route) => ({
    ...route,
    ...(Array.isArray(route.handle) && {
      handle: objectsIn(route.handle).flatMap((handler) =>
        handler.handler === 'subroute'
          ? { ...handler, routes: withUnhiddenWrites(objectsIn(handler.routes), marker) }
          : [handler, ...repairOf(handler)],
      ),
    }),
  }));
}

const OMITTED_FIELDS = [
  'request',
  'bytes_read',
  'user_id',
  'duration',
  'size',
  'status',
  'resp_headers',
  'error',
];

/** Adds the write log to a configuration. Its lines have only the name of the logger. */
export function withWriteLog<Config extends JsonObject>(config: Config, run: string): Config {
  const logging = asObject(config.logging);
  const logs = asObject(logging.logs);
  const general = asObject(logs.default);
  const name = `http.log.access.${LOGGER}`;
  const own = {
    include: [name],
    writer: { output: 'file', filename: writeLogPath(run), roll_size_mb: 1, roll_keep: 1, roll_gzip: false },
    encoder: {
      format: 'filter',
      wrap: { format: 'json', message_key: '', level_key: '', time_key: '' },
      fields: Object.fromEntries(OMITTED_FIELDS.map((field) => [field, { filter: 'delete' }])),
    },
  };
  const withoutOwn = { ...general, exclude: [...stringsIn(general.exclude), name] };
  return { ...config, logging: { ...logging, logs: { ...logs, default: withoutOwn, [LOGGER]: own } } };
}
