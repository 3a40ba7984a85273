import type { SummaryLabel__Output as SummaryLabel } from '../../src/generated/covey/v1/SummaryLabel.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Checkbox } from '../ui/fields.tsx';
import type { LabelChoices } from './label-options.ts';

interface Props {
  undecided: readonly SummaryLabel[];
  value: LabelChoices;
  onChange: (choices: LabelChoices) => void;
}

/** Offers to protect the sites whose proxy labels covey cannot apply, or to ignore those labels. */
export function LabelChoiceFields({ undecided, value, onChange }: Props) {
  // The plan no longer lists a label once it is decided, but the user can still undo the choice.
  const checkboxes = (key: keyof LabelChoices, offered: string[], titleOf: (name: string) => string) =>
    [...new Set([...value[key], ...offered])].sort().map((name) => (
      <Checkbox
        key={name}
        label={titleOf(name)}
        value={value[key].includes(name)}
        onChange={(isOn) =>
          onChange({
            ...value,
            [key]: isOn ? [...value[key], name] : value[key].filter((each) => each !== name),
          })
        }
      />
    ));
  if (undecided.length + value.protect.length + value.ignoreLabels.length === 0) return null;
  return (
    <Alert tone="warn" title={t('covey cannot apply some proxy labels of this project.')}>
      <p class="muted">{t('A site without its labels may be open to everyone.')}</p>
      <div class="stack tight multiline">
        {checkboxes(
          'protect',
          undecided.map(({ site }) => site),
          (site) => t('Require a covey sign-in for {}', site),
        )}
        {checkboxes(
          'ignoreLabels',
          undecided.map(({ label }) => label),
          (label) => t('Ignore the label {}', label),
        )}
      </div>
    </Alert>
  );
}
