import { useState } from 'preact/hooks';
import type { ApiError } from '../api.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Checkbox } from '../ui/fields.tsx';
import type { OperationCall } from './operation-call.ts';

/** The operations whose request has the field `open`. */
const OPENING_METHODS = ['Up', 'Deploy', 'Rollback', 'Restore', 'RestoreInto', 'ChangeSource'];

/** Returns the call with the entrances that the user has chosen to open. */
export function useOpenChoices<Call extends OperationCall | undefined>(formCall: Call) {
  // The consent applies only to the request for which the user has given it.
  const form = JSON.stringify(formCall?.request);
  const [chosen, setChosen] = useState({ form, opened: [] as readonly string[] });
  if (chosen.form !== form) setChosen({ form, opened: [] });
  const opened = chosen.form === form ? chosen.opened : [];
  return {
    call: formCall && opened.length > 0 ? withOpened(formCall, opened) : formCall,
    opened,
    setOpened: (names: readonly string[]) => setChosen({ form, opened: names }),
  };
}

function withOpened<Call extends OperationCall>(call: Call, open: readonly string[]): Call {
  const flags = open.flatMap((name) => ['--open', name]);
  const command = typeof call.command === 'string' ? call.command : [...call.command, ...flags];
  return { ...call, request: { ...call.request, open }, command };
}

/** Offers to open each entrance for which the peer has refused the operation. */
export function OpenChoices({
  choices: { call, opened, setOpened },
  error,
}: {
  choices: ReturnType<typeof useOpenChoices<OperationCall | undefined>>;
  error: ApiError | undefined;
}) {
  const isOffered = error?.reason === 'access-widened' && OPENING_METHODS.includes(call?.method ?? '');
  // The peer no longer lists an entrance once it is chosen, but the user can still undo the choice.
  const names = [...new Set([...opened, ...(isOffered ? error.subjects : [])])].sort();
  if (names.length === 0) return null;
  return (
    <Alert tone="warn" title={t('This change admits more clients than before.')}>
      <div class="stack tight multiline">
        {names.map((name) => (
          <Checkbox
            key={name}
            label={t('Open {} on purpose', name)}
            value={opened.includes(name)}
            onChange={(isOn) => setOpened(isOn ? [...opened, name] : opened.filter((each) => each !== name))}
          />
        ))}
      </div>
    </Alert>
  );
}
