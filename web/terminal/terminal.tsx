import { useEffect, useRef, useState } from 'preact/hooks';
import type { TerminalMessage } from '../../src/ui/terminals.ts';
import { ApiError, callApi, decodeBase64, streamApi } from '../api.ts';
import { t } from '../i18n.ts';
import { ErrorAlert } from '../ui/alert.tsx';

/** The container in which to open a shell. */
export interface TerminalTarget {
  app: string;
  container: string;
  node: string;
}

/**
 * Matches the input for one request: up to 100,000 characters, without splitting a surrogate pair.
 */
const INPUT_CHUNK = /^.{1,100000}/su;

/** Shows a shell in a container until the shell exits or the user closes it. */
export function Terminal({ target, onClose }: { target: TerminalTarget; onClose: () => void }) {
  const { app, container, node } = target;
  const box = useRef<HTMLDivElement>(null);
  const [error, setError] = useState<ApiError>();
  const [exitMessage, setExitMessage] = useState<string>();
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    const controller = new AbortController();
    setError(undefined);
    setExitMessage(undefined);
    void runShell({ app, container, node }, box.current as HTMLDivElement, controller.signal).then(
      (exitCode) =>
        setExitMessage(
          exitCode === 0 ? t('The shell exited.') : t('The shell exited with status {}.', exitCode),
        ),
      (thrown: unknown) => {
        if (!controller.signal.aborted) setError(thrown as ApiError);
      },
    );
    return () => controller.abort();
  }, [app, container, node, attempt]);
  return (
    <section class="sheet shell" aria-label={t('Terminal in {}', container)}>
      <header class="title">
        <h2>{container}</h2>
        <span class="soft">{t('Press Shift+Tab to leave the terminal')}</span>
        {(error || exitMessage) && (
          <button type="button" onClick={() => setAttempt(attempt + 1)}>
            {t('Open again')}
          </button>
        )}
        <button type="button" onClick={onClose}>
          {t('Close')}
        </button>
      </header>
      <div class="screen" ref={box} />
      <ErrorAlert error={error} />
      <p role="status">{exitMessage}</p>
    </section>
  );
}

/** Runs the shell and returns its exit status. */
async function runShell(target: TerminalTarget, box: HTMLElement, signal: AbortSignal): Promise<number> {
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
  box.scrollIntoView({ block: 'nearest' });
  screen.focus();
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
