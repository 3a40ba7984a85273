import type { ComponentChildren, RefObject } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ApiError } from '../api.ts';
import { t } from '../i18n.ts';
import { refreshAll } from '../state.ts';
import { ErrorAlert } from './alert.tsx';
import { Button } from './button.tsx';
import { classes } from './classes.ts';
import { type CliCommand, Command } from './code.tsx';
import { TextField } from './fields.tsx';
import { useBusy } from './use-busy.ts';

/** Returns the ref for a `<dialog>` that opens as soon as it is rendered. */
export function useModal(): RefObject<HTMLDialogElement | null> {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    // A dialog belongs to the page on which it was opened, so navigation closes it.
    const close = () => dialog.current?.close();
    addEventListener('hashchange', close);
    return () => removeEventListener('hashchange', close);
  }, []);
  return dialog;
}

interface DialogProps {
  title: string;
  /** The name of the app, node or other object that the dialog concerns. */
  subject?: string | undefined;
  description?: ComponentChildren;
  isWide?: boolean;
  /** Called after the dialog has closed. The caller must then stop rendering it. */
  onClose: () => void;
  children?: ComponentChildren;
}

const Heading = ({ id, title, subject, description }: DialogProps & { id: string }) => (
  <div class="stack tight">
    <h2 id={id}>
      {title}
      {subject && <span class="muted"> {subject}</span>}
    </h2>
    {description && <p class="muted">{description}</p>}
  </div>
);

/** A dialog that only shows information. */
export function Dialog(props: DialogProps & { actions?: ComponentChildren }) {
  const dialog = useModal();
  const id = useId();
  return (
    <dialog ref={dialog} class={classes(props.isWide && 'wide')} aria-labelledby={id} onClose={props.onClose}>
      <div class="dialog-body stack">
        <Heading {...props} id={id} />
        {props.children}
      </div>
      <div class="dialog-actions row">
        {props.actions}
        <Button onClick={() => dialog.current?.close()}>{t('Close')}</Button>
      </div>
    </dialog>
  );
}

export interface FormDialogProps extends DialogProps {
  /** The equivalent CLI command. It must not contain a secret. */
  command: CliCommand | undefined;
  /** Defaults to the title. */
  submitLabel?: string | undefined;
  isDanger?: boolean;
  /** The text that the user has to type before they can submit. */
  confirmation?: string | undefined;
  /** Disables the submit button. */
  isIncomplete?: boolean;
  /** Delays submitting while the dialog loads something. */
  isLoading?: boolean;
  /** Makes the change. The dialog shows an error, or else closes unless the result is 'stay'. */
  onSubmit: () => Promise<unknown>;
}

/** A dialog that confirms a change, and refreshes the page after it. */
export function FormDialog(props: FormDialogProps) {
  const { command, confirmation, isLoading = false, isIncomplete = false } = props;
  const dialog = useModal();
  const id = useId();
  const [typed, setTyped] = useState('');
  const [error, setError] = useState<ApiError>();
  const { isBusy, runExclusive } = useBusy();
  const [attempts, setAttempts] = useState(0);
  // In a long form, the reason why the dialog stays open may be out of view.
  useLayoutEffect(() => {
    if (attempts > 0) dialog.current?.querySelector('[role=alert]')?.scrollIntoView({ block: 'center' });
  }, [attempts]);
  const submit = async () => {
    setError(undefined);
    try {
      if ((await props.onSubmit()) === 'stay') return;
      // Some changes, such as a cordon, cause no cluster event that would update the page.
      refreshAll();
      dialog.current?.close();
    } catch (thrown) {
      setError(thrown as ApiError);
    } finally {
      setAttempts((count) => count + 1);
    }
  };
  const onSubmit = (event: SubmitEvent) => {
    event.preventDefault();
    if (!isLoading) void runExclusive(submit);
  };
  return (
    <dialog ref={dialog} class={classes(props.isWide && 'wide')} aria-labelledby={id} onClose={props.onClose}>
      <form onSubmit={onSubmit}>
        <div class="dialog-body stack">
          <Heading {...props} id={id} />
          {props.children}
          {confirmation && (
            <TextField label={t('Type {} to confirm', confirmation)} value={typed} onChange={setTyped} />
          )}
          <ErrorAlert error={error} />
          {command && <Command command={command} />}
        </div>
        <div class="dialog-actions row">
          <Button onClick={() => dialog.current?.close()}>{t('Cancel')}</Button>
          <Button
            type="submit"
            variant={props.isDanger ? 'destructive' : 'primary'}
            isDisabled={isIncomplete || (confirmation !== undefined && typed.trim() !== confirmation)}
            isBusy={isBusy || isLoading}
          >
            {props.submitLabel ?? props.title}
          </Button>
        </div>
      </form>
    </dialog>
  );
}
