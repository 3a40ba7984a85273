import type { Container, Engine } from '../../../docker/engine.ts';
import type { LogLine } from '../../../docker/log-lines.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { SAVED_LOG_LIMITS, type SavedContainer, type SavedLine } from './saved-log.ts';

/**
 * Reads the last lines of a container. Docker splits long lines, and they are joined here, so that
 * no secret is split. An error is returned as `problem`, with the lines that were read before it.
 * @param since in Unix milliseconds
 */
export async function readContainerTail(
  engine: Pick<Engine, 'logLines'>,
  { id, name, service }: Container,
  { since, signal }: { since: number | undefined; signal: AbortSignal },
): Promise<SavedContainer> {
  const entries: (Pick<LogLine, 'time' | 'stream'> & { fragments: Buffer[] })[] = [];
  const unfinished = new Map<string, Buffer[]>();
  const range = { tail: SAVED_LOG_LIMITS.containerLines, since: since && since * 1_000 };
  const options = { ...range, follow: false, name, signal };
  let problem: string | undefined;
  try {
    for await (const { time, stream, line, partial } of engine.logLines(id, options)) {
      const fragments = unfinished.get(stream) ?? [];
      if (fragments.length === 0) entries.push({ time, stream, fragments });
      fragments.push(line);
      unfinished.set(stream, partial ? fragments : []);
    }
  } catch (thrown) {
    problem = asCoveyError(thrown).message;
  }
  const lines = entries.map(({ fragments, ...entry }) => ({
    ...entry,
    text: Buffer.concat(fragments).toString(),
  }));
  return { id, name, service, lines, problem };
}

/** Redacts each line, and then shortens it. The other order could leave a part of a secret. */
export function redactLines(lines: readonly SavedLine[], redact: (text: string) => string): SavedLine[] {
  const { lineCharacters } = SAVED_LOG_LIMITS;
  return lines.map((line) => {
    const text = redact(line.text);
    return { ...line, text: text.length > lineCharacters ? `${text.slice(0, lineCharacters)}…` : text };
  });
}
