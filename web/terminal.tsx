import { useEffect, useRef, useState } from 'preact/hooks';
import { ask, bytesOf, Refusal, stream } from './api.ts';
import { t } from './say.ts';
import { Trouble } from './trouble.tsx';

/** The container that somebody wants to work in. */
export interface Place {
  app: string;
  container: string;
  node: string;
}

type Told = { id: string } | { bytes: string } | { exitCode: number };

/** So much of what was pasted goes at once, in characters; none is torn. */
const PIECE = /^.{1,100000}/su;

/** A shell in a container, until it ends or is closed. */
export function Terminal({ place, onClose }: { place: Place; onClose: () => void }) {
  const { app, container, node } = place;
  const box = useRef<HTMLDivElement>(null);
  const [error, setError] = useState<Refusal>();
  const [end, setEnd] = useState<string>();
  const [turn, setTurn] = useState(0);
  useEffect(() => {
    const ended = new AbortController();
    setError(undefined);
    setEnd(undefined);
    void run({ app, container, node }, box.current as HTMLDivElement, ended.signal).then(
      (exitCode) =>
        setEnd(exitCode === 0 ? t('The shell exited.') : t('The shell exited with status {}.', exitCode)),
      (thrown: unknown) => {
        if (!ended.signal.aborted) setError(thrown as Refusal);
      },
    );
    return () => ended.abort();
  }, [app, container, node, turn]);
  return (
    <section class="sheet shell" aria-label={t('Terminal in {}', container)}>
      <header class="title">
        <h2>{container}</h2>
        <span class="soft">{t('Press Shift+Tab to leave the terminal')}</span>
        {(error || end) && (
          <button type="button" onClick={() => setTurn(turn + 1)}>
            {t('Open again')}
          </button>
        )}
        <button type="button" onClick={onClose}>
          {t('Close')}
        </button>
      </header>
      <div class="screen" ref={box} />
      <Trouble error={error} />
      <p role="status">{end}</p>
    </section>
  );
}

/** Gives the exit status of the shell. */
async function run(place: Place, box: HTMLElement, signal: AbortSignal): Promise<number> {
  const { createScreen } = await import('./screen.ts');
  signal.throwIfAborted();
  const failed = Promise.withResolvers<never>();
  let id: string | undefined;
  let typed = '';
  let isSending = false;
  /** One request after the other, so that nothing overtakes. */
  const send = async () => {
    if (isSending || id === undefined) return;
    isSending = true;
    while (typed !== '' && !signal.aborted) {
      const [piece = typed] = PIECE.exec(typed) ?? [];
      typed = typed.slice(piece.length);
      await ask('type', { id, typed: piece }, signal);
    }
    isSending = false;
  };
  const screen = createScreen(box, {
    onKeys: (text) => {
      typed += text;
      send().catch(failed.reject);
    },
    onSize: (size) => {
      if (id !== undefined) void ask('type', { id, size }, signal).catch(() => undefined); // only the look depends on it
    },
  });
  signal.addEventListener('abort', () => screen.close());
  box.scrollIntoView({ block: 'nearest' });
  screen.focus();
  const listen = async () => {
    for await (const told of stream<Told>('terminal', { ...place, size: screen.size() }, signal)) {
      if ('exitCode' in told) return told.exitCode;
      if ('bytes' in told) screen.write(bytesOf(told.bytes));
      else {
        id = told.id;
        void send().catch(failed.reject);
      }
    }
    throw new Refusal({
      code: 'unavailable',
      message: t('The connection to the shell was lost.'),
      hint: t('Any running command was interrupted.'),
    });
  };
  return await Promise.race([listen(), failed.promise]);
}
