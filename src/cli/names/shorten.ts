import { VERBATIM } from '../../lib/output-block.ts';
import { type NamedApp, shortestNames } from './match.ts';

export interface AppWithVolumes extends NamedApp {
  /** Full volume names. */
  readonly volumes?: readonly string[];
}

/** @param currentApp the full name of the app that the command works on, if any */
export type Shortener = (message: string, currentApp?: string) => string;

/**
 * A name stands alone if only punctuation follows it. This excludes names within paths, Consul keys
 * and snapshot names.
 */
const NAME_END = String.raw`(?=(?:['’]s)?[.,:;?!)]*(?:\s|$))`;
const APP_NAME = new RegExp(String.raw`(?<![^\s(])[^\s(]+\.[0-9a-f]{5}${NAME_END}`, 'g');
const VOLUME_LIST = /(?<![\w-])volumes?:? [^\s,]+(?:(?:,? and |,? or |, )(?!volumes?\b)[^\s,]+)*/gi;
const VOLUME_NAME = new RegExp(String.raw`(?<= )([a-z0-9]+)_([\w.-]*\w)${NAME_END}`, 'g');

/** Returns false if a shortener would leave the message unchanged, whichever apps exist. */
export function mayHaveLongNames(message: string): boolean {
  return /\.[0-9a-f]{5}\b|volumes?:? \S+_/i.test(message);
}

/**
 * Returns a function that shortens the names in a message for display.
 *
 * - An app's full name becomes the shortest name that the CLI resolves to that app.
 * - "volume PROJECT_data" becomes "volume data" if the volume belongs to the only app that the
 *   message names. If the message names no app, the volume must belong to the current app.
 */
export function createShortener(apps: readonly AppWithVolumes[]): Shortener {
  const shortest = shortestNames(apps);
  const byName = new Map(apps.map((app) => [app.name, app]));
  return (message, currentApp) => {
    const parts = message.split(VERBATIM);
    const isProse = (index: number) => index % 2 === 0;
    const named = parts.flatMap((part, index) => (isProse(index) ? (part.match(APP_NAME) ?? []) : []));
    const [subject = currentApp, ...others] = new Set(named);
    const owner = subject === undefined || others.length > 0 ? undefined : byName.get(subject);
    const shorten = (prose: string) =>
      (owner ? shortenVolumes(prose, owner) : prose).replace(APP_NAME, (name) => shortest.get(name) ?? name);
    return parts.map((part, index) => (isProse(index) ? shorten(part) : part)).join('');
  };
}

function shortenVolumes(prose: string, { name, volumes = [] }: AppWithVolumes): string {
  // The same rule as `projectOf` in `app/identity.ts`, which the CLI may not import.
  const project = name.replace(/[^a-z0-9]/g, '');
  return prose.replace(VOLUME_LIST, (list) =>
    list.replace(VOLUME_NAME, (full, prefix: string, short: string) =>
      // The app may have another volume whose full name equals this short name.
      prefix === project && !volumes.includes(short) ? short : full,
    ),
  );
}

/** The fields of API replies that contain messages. Names and table cells use other fields. */
const MESSAGE_FIELDS: ReadonlySet<string> = new Set([
  'detail',
  'fix',
  'message',
  'notices',
  'problem',
  'problems',
  'title',
  'warning',
  'warnings',
]);

/** Returns a copy of an API reply in which `map` is applied to each message, at any depth. */
export function mapMessages<Reply>(reply: Reply, map: (message: string) => string): Reply {
  const visit = (value: unknown, isMessage: boolean): unknown => {
    if (typeof value === 'string') return isMessage ? map(value) : value;
    if (Array.isArray(value)) return value.map((item) => visit(item, isMessage));
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
    // The detail of a step in progress is the output of a program, such as a build log.
    const isInProgress = 'state' in value && (value.state === 'RUNNING' || value.state === 'UNDOING');
    return Object.fromEntries(
      Object.entries(value).map(([key, field]) => [
        key,
        visit(field, MESSAGE_FIELDS.has(key) && !(key === 'detail' && isInProgress)),
      ]),
    );
  };
  return visit(reply, false) as Reply;
}
