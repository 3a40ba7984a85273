import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { readJson } from '../lib/json.ts';
import { identify } from './identity.ts';

const repo = z.string().trim().min(1);
const branch = z.string().trim().min(1);

const payloads = {
  deploy: z.object({
    repo,
    branch,
    master: z.string().min(1),
    slave: z.string().nullish(),
    update: z.boolean().default(false),
  }),
  destroy: z.object({ repo, branch }),
  migrate: z
    .object({
      repo,
      branch,
      target: z.object({ repo: repo.nullish(), branch: branch.nullish() }),
      update: z.boolean().default(true),
    })
    .refine((payload) => !isSame(appsOf(payload)), 'source and target are the same app'),
};

const formats = {
  deploy: '{"repo": "…", "branch": "…", "master": "…", "slave": "…" (optional), "update": true (optional)}',
  destroy: '{"repo": "…", "branch": "…"}',
  migrate:
    '{"repo": "…", "branch": "…", "target": {"repo": "…", "branch": "…" (one may be left out)}, "update": false (optional)}',
};

type EventName = keyof typeof payloads;

export type EventRequest = {
  [K in EventName]: { name: K; payload: z.output<(typeof payloads)[K]> };
}[EventName];

interface RawEvent {
  name: string;
  /** The payload as JSON text. */
  payload: string;
}

/**
 * Parses a Consul event into a request.
 * @throws CoveyError `invalid`, with the details in its hint
 */
export function readEvent({ name, payload }: RawEvent): EventRequest {
  if (!isEventName(name)) {
    throw new CoveyError('invalid', `Unknown event name: ${name}`, {
      hint: `Use one of these events: ${Object.keys(payloads).join(', ')}.`,
    });
  }
  const json = readJson(payload, z.unknown());
  const parsed = payloads[name].safeParse(json);
  if (parsed.success) return { name, payload: parsed.data } as EventRequest;
  const problems = parsed.error.issues.map(
    ({ path, message }) => `${path.join('.') || 'payload'}: ${message}`,
  );
  // Existing operators' scripts match this text of the original handler.
  throw new CoveyError('invalid', `Wrong event payload format. Please provide json: ${formats[name]}`, {
    hint:
      json === undefined ? 'The payload is not valid JSON.' : `Correct these errors: ${problems.join('; ')}.`,
  });
}

/**
 * Returns the names of the apps that an event refers to, derived by the naming rule without reading
 * any records. Returns an empty list if the payload does not identify them.
 */
export function appsOfEvent({ name, payload }: RawEvent): string[] {
  const json = readJson(payload, z.unknown());
  const target = payloads.migrate.safeParse(json);
  if (target.success && name === 'migrate') return appsOf(target.data);
  const parsed = z.object({ repo, branch }).safeParse(json);
  return parsed.success ? appsOf(parsed.data) : [];
}

function isEventName(name: string): name is EventName {
  return Object.hasOwn(payloads, name);
}

interface AppReference {
  repo: string;
  branch: string;
  target?: { repo?: string | null | undefined; branch?: string | null | undefined };
}

/**
 * Returns the app names for an event's payload, or an empty list if its URLs are invalid. Fields
 * that `target` omits default to those of the source.
 */
function appsOf({ repo: url, branch: name, target }: AppReference): string[] {
  try {
    const source = identify(url, name).name;
    return target ? [source, identify(target.repo ?? url, target.branch ?? name).name] : [source];
  } catch {
    return []; // the event's operation reports the error
  }
}

function isSame([source, target]: readonly string[]): boolean {
  return source !== undefined && source === target;
}
