import type { TerminalMessage } from '../../src/ui/terminals.ts';
import { ApiError, callApi, decodeBase64, streamApi } from '../api.ts';
import { t } from '../i18n.ts';

/** The container in which to open a shell. */
interface TerminalTarget {
  app: string;
  container: string;
  node: string;
}

/**
 * Matches the input for one request: up to 100,000 characters, without splitting a surrogate pair.
 */
const INPUT_CHUNK = /^.{1,100000}/su;

/** Runs the shell and returns its exit status. */
export async function runShell(
  target: TerminalTarget,
  box: HTMLElement,
  signal: AbortSignal,
): Promise<number> {
  const { createScreen } = await import('./screen.ts');
  signal.throwIfAborted();
  const failed = Promise.withResolvers<never>();
  let id: string | undefined;
  let typed = '';
  let isSending = false;
  /** Sends the input one request at a time, so that it arrives in order. */
  const send = async () => {
    if (isSending || id === undefined) return;
    isSending = true;
    while (typed !== '' && !signal.aborted) {
      const [chunk = typed] = INPUT_CHUNK.exec(typed) ?? [];
      typed = typed.slice(chunk.length);
      await callApi('type', { id, typed: chunk }, signal);
    }
    isSending = false;
  };
  const screen = createScreen(box, {
    onKeys: (text) => {
      typed += text;
      send().catch(failed.reject);
    },
    onSize: (size) => {
      // A failed resize only affects the layout.
      if (id !== undefined) void callApi('type', { id, size }, signal).catch(() => undefined);
    },
  });
  signal.addEventListener('abort', () => screen.close());
  // A user who steps through the containers with the arrow keys must not lose the focus.
  if (!(document.activeElement instanceof HTMLSelectElement)) screen.focus();
  const listen = async () => {
    for await (const event of streamApi<TerminalMessage>(
      'terminal',
      { ...target, size: screen.size() },
      signal,
    )) {
      if ('exitCode' in event) return event.exitCode;
      if ('bytes' in event) screen.write(decodeBase64(event.bytes));
      else {
        id = event.id;
        void send().catch(failed.reject);
      }
    }
    throw new ApiError({
      code: 'unavailable',
      message: t('The connection to the shell was lost.'),
      hint: t('Any running command was interrupted.'),
    });
  };
  return await Promise.race([listen(), failed.promise]);
}
