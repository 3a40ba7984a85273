import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Config } from '../../config/schema.ts';
import { happen, type SeeingDeps } from '../../handlers/status/happen.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { isWanted, type Occurrence, readKinds, type Wanted } from '../../occurrences/occurrence.ts';
import { ended, isTold, started } from '../../occurrences/operations.ts';
import { isSender } from '../../occurrences/seen.ts';
import type { Message } from './formats.ts';
import { createQueue, PATIENCE, type Patience, type Receiver } from './queue.ts';

interface OperationPhase {
  app: string;
  kind: string;
  requestId: string;
  by: string;
  phase: 'started' | 'done' | 'failed' | 'cancelled';
  durationMs?: number;
  error?: Pick<Error, 'message'>;
}

/** Tells the receivers of the settings what happens. */
export interface Webhooks {
  /** Of an operation that this node coordinates. Never waits, and never fails. */
  operation(phase: OperationPhase): void;
  /** Tells what is this node's to tell, until the signal. */
  run(signal: AbortSignal): Promise<void>;
}

export function createWebhooks(
  deps: SeeingDeps & { logger: Logger },
  settings: readonly Hook[],
  patience: Patience = PATIENCE,
): Webhooks {
  const { node, logger } = deps;
  const hooks = settings.map(({ wanted, receiver }) => {
    return { wanted, queue: createQueue(receiver, logger, patience) };
  });
  let sending: Promise<unknown> | undefined;

  function tell(occurrence: Occurrence): void {
    for (const { wanted, queue } of hooks)
      if (isWanted(wanted, occurrence)) queue.push(messageOf(occurrence, node));
  }

  return {
    operation: ({ app, kind, requestId: id, by, phase, durationMs: elapsedMs = 0, error }) => {
      if (!isTold(kind)) return;
      const about = { app, operation: kind, id, by, coordinator: node };
      if (phase === 'started') tell(started(about, Date.now()));
      else tell(ended({ ...about, outcome: phase, elapsedMs, error: error?.message }, Date.now()));
    },
    run: async (signal) => {
      if (hooks.length === 0) return;
      // Also where the rest of this has failed and begins again, they go on.
      sending ??= Promise.all(hooks.map(({ queue }) => queue.run(signal)));
      for await (const { occurrence, seen } of happen(deps, signal))
        if (isSender(seen, occurrence)) tell(occurrence);
      await sending;
    },
  };
}

/** As `covey watch --json` has it, with who tells it, and what tells this message from others. */
function messageOf({ kind, at, app = '', node = '', text, details }: Occurrence, from: string): Message {
  const id = randomUUID();
  return { id, kind, text, body: JSON.stringify({ id, from, kind, at, app, node, text, details }) };
}

export interface Hook {
  receiver: Receiver;
  wanted: Wanted;
}

export async function readHooks(settings: Config['webhooks']): Promise<Hook[]> {
  const hooks: Hook[] = [];
  for (const { url, format, kinds, secret, secretFile, ca } of settings) {
    const receiver = {
      url: new URL(url),
      format,
      secret: secretFile === undefined ? secret : (await read(secretFile)).trim(),
      ca: ca === undefined ? undefined : await read(ca),
    };
    hooks.push({ receiver, wanted: { app: '', node: '', kinds: readKinds(kinds) } });
  }
  return hooks;
}

/** Those that can be used. What is wrong with another is logged, and keeps no node down. */
export async function usableHooks(
  settings: Config['webhooks'],
  logger: Pick<Logger, 'error'>,
): Promise<Hook[]> {
  const each = settings.map((one) =>
    readHooks([one]).catch((thrown) => {
      const { message, hint } = asCoveyError(thrown);
      logger.error({ hint }, `Disabled the webhook ${new URL(one.url).origin}: ${message}`);
      return [];
    }),
  );
  return (await Promise.all(each)).flat();
}

async function read(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8');
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      `Cannot read a file of the \`webhooks\` settings: ${(cause as Error).message}`,
      {
        cause,
        hint: 'Create the file, or correct `webhooks` in the settings. See docs/guides/webhooks.md.',
      },
    );
  }
}
