import { useLayoutEffect, useState } from 'preact/hooks';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { useModal } from '../ui/dialog.tsx';
import { Icon } from '../ui/icon.tsx';
import { findCommands, type PaletteCommand } from './commands.ts';

/** Calls `open` for Ctrl+K or Cmd+K, and for `/` outside of a form field. */
export function usePaletteShortcut(open: () => void): void {
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const target = event.target as HTMLElement;
      const isShortcut =
        event.ctrlKey || event.metaKey
          ? event.key === 'k'
          : event.key === '/' && !target.matches('input, textarea, select');
      // A shell has its own use for Ctrl+K.
      if (!isShortcut || target.closest('dialog, .xterm')) return;
      event.preventDefault();
      open();
    };
    document.addEventListener('keydown', onKey);
    return () => document.removeEventListener('keydown', onKey);
  }, []);
}

const ARROW_STEPS: Record<string, number> = { ArrowDown: 1, ArrowUp: -1 };

/** The command palette, which opens a page or the dialog of an action. */
export function Palette({ onClose }: { onClose: () => void }) {
  const ui = useUi();
  const dialog = useModal();
  const [query, setQuery] = useState('');
  const [selected, setSelected] = useState(0);
  const commands = findCommands(query, ui);
  const run = ({ target }: PaletteCommand) => {
    dialog.current?.close();
    if (typeof target === 'string') location.hash = target;
    else ui.openAction(target);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const [step, command] = [ARROW_STEPS[event.key], commands[selected]];
    if (step) setSelected((selected + step + commands.length) % commands.length);
    else if (event.key === 'Enter' && command && !event.isComposing) run(command);
    else return;
    event.preventDefault();
  };
  return (
    <dialog
      ref={dialog}
      class="palette"
      aria-label={t('Search')}
      onClose={onClose}
      onPointerUp={({ target, currentTarget }) => target === currentTarget && currentTarget.close()}
    >
      <input
        role="combobox"
        aria-label={t('Search')}
        aria-expanded
        aria-controls="commands"
        aria-activedescendant={`command-${selected}`}
        placeholder={t('Search, or type an app and an action')}
        spellcheck={false}
        value={query}
        onKeyDown={onKeyDown}
        onInput={({ currentTarget }) => {
          setQuery(currentTarget.value);
          setSelected(0);
        }}
      />
      <div id="commands" role="listbox" aria-label={t('Results')}>
        {commands.map((command, at) => (
          <button
            key={at}
            id={`command-${at}`}
            type="button"
            role="option"
            tabIndex={-1}
            aria-selected={at === selected}
            onPointerMove={() => setSelected(at)}
            onClick={() => run(command)}
          >
            <Icon icon={command.icon} />
            <span class="truncate">{command.title}</span>
            <small class="truncate">{command.detail}</small>
          </button>
        ))}
      </div>
    </dialog>
  );
}
