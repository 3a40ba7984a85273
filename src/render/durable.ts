/** The Caddy variable with a site's encoded `DurableGate`. `proxy/caddy/durable.ts` adds the handlers. */
export const DURABLE_VARIABLE = 'covey_durable';

/** Returns the socket on which the peer receives `HEAD /QUESTION/HOLD_ID`. */
export const durableWritesSocket = (run: string): string => `${run}/durable-writes.sock`;

/** An app's `Durable` setting. */
export interface DurableRule {
  readonly strict: boolean;
  readonly paths: readonly string[];
  readonly except: readonly string[];
}

export interface DurableGate extends DurableRule {
  readonly socket: string;
}

/** The result has no character with a meaning in a Caddyfile or in a placeholder. */
export function encodeDurableGate({ socket, strict, paths, except }: DurableGate): string {
  const fields = new URLSearchParams({ socket, strict: String(strict) });
  for (const path of paths) fields.append('path', path);
  for (const path of except) fields.append('except', path);
  return Buffer.from(fields.toString()).toString('base64url');
}

export function decodeDurableGate(encoded: string): DurableGate {
  const fields = new URLSearchParams(Buffer.from(encoded, 'base64url').toString());
  return {
    socket: fields.get('socket') ?? '',
    strict: fields.get('strict') === 'true',
    paths: fields.getAll('path'),
    except: fields.getAll('except'),
  };
}
