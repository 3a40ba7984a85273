import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type Docker from 'dockerode';
import { z } from 'zod';
import { readJson } from '../lib/json.ts';
import { abortableUntilStarted, callDocker } from './docker-call.ts';

export interface ContainerExit {
  id: string;
  exitCode: number;
  /** The kernel has killed the container's first process for lack of memory. */
  isOutOfMemory: boolean;
}

const eventSchema = z.object({
  Action: z.string(),
  time: z.number(),
  Actor: z.object({ ID: z.string(), Attributes: z.object({ exitCode: z.string().optional() }) }),
});

const KILLED_STATUS = 137;

/** An earlier `oom` event was for another process of the container. */
const MAX_OOM_AGE_S = 10;

/**
 * Yields each exit of a container. A restarted container no longer shows its last exit, so only the events
 * have them all. Ends when the signal aborts or Docker stops.
 */
export async function* watchExits(
  docker: Docker,
  socket: string,
  signal: AbortSignal,
): AsyncGenerator<ContainerExit> {
  const filters: Record<string, string[]> = { type: ['container'], event: ['oom', 'die'] };
  const events = (await callDocker('stream its events', { socket, signal, timeoutMs: 30_000 }, (started) =>
    abortableUntilStarted(started, (abortSignal) => docker.getEvents({ filters, abortSignal })),
  )) as Readable;
  const oomTimes = new Map<string, number>();
  try {
    for await (const line of createInterface({ input: events, signal })) {
      const event = readJson(line, eventSchema);
      if (event === undefined) continue;
      const { ID: id, Attributes: attributes } = event.Actor;
      if (event.Action === 'oom') {
        oomTimes.set(id, event.time);
        continue;
      }
      const exitCode = Number(attributes.exitCode ?? 0);
      const followsOom = event.time - (oomTimes.get(id) ?? 0) <= MAX_OOM_AGE_S;
      oomTimes.delete(id);
      yield { id, exitCode, isOutOfMemory: followsOom && exitCode === KILLED_STATUS };
    }
  } finally {
    events.destroy();
  }
}
