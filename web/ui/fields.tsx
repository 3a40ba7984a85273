import { Search } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';
import { Icon } from './icon.tsx';

interface Labelled {
  label: string;
  hint?: ComponentChildren;
  /** The reason why the value is invalid. It replaces the hint. */
  error?: string | undefined;
  /** Shows the label only to screen readers, for a field in a toolbar. */
  isLabelHidden?: boolean;
}

interface Controlled<Value> {
  value: Value;
  onChange: (value: Value) => void;
}

/** The values to choose from, each with its label. */
type Options<Value> = readonly (readonly [Value, string])[];

interface ControlAttributes {
  id: string;
  'aria-describedby': string | undefined;
  'aria-invalid': boolean;
}

/** Puts a label above a form control, and its hint or error below it. */
export function Field({
  label,
  hint,
  error,
  isLabelHidden,
  children,
}: Labelled & { children: (attributes: ControlAttributes) => ComponentChildren }) {
  const id = useId();
  const note = error || hint;
  return (
    <div class="field">
      <label for={id} class={isLabelHidden ? 'visually-hidden' : undefined}>
        {label}
      </label>
      {children({ id, 'aria-describedby': note ? `${id}-note` : undefined, 'aria-invalid': Boolean(error) })}
      {note && (
        <small id={`${id}-note`} class="toned" data-tone={error ? 'bad' : 'neutral'}>
          {note}
        </small>
      )}
    </div>
  );
}

interface TextFieldProps extends Labelled, Controlled<string> {
  /** A sample value, shown while the field is empty. */
  example?: string;
  isRequired?: boolean;
  isSecret?: boolean;
  /** Makes the field a text area with this many lines. */
  rows?: number;
}

export function TextField(props: TextFieldProps) {
  const { value, onChange, example, isRequired, isSecret, rows } = props;
  const shared = {
    value,
    placeholder: example,
    required: isRequired,
    spellcheck: false,
    autocapitalize: 'off' as const,
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) => onChange(currentTarget.value),
  };
  const control = (attributes: ControlAttributes) => {
    if (rows) return <textarea {...attributes} {...shared} rows={rows} />;
    if (isSecret) return <input {...attributes} {...shared} type="password" autocomplete="new-password" />;
    return <input {...attributes} {...shared} autocomplete="off" />;
  };
  return <Field {...props}>{control}</Field>;
}

export const SelectField = <Value extends string>(
  props: Labelled & Controlled<Value> & { options: Options<Value>; isRequired?: boolean },
) => (
  <Field {...props}>
    {(attributes) => (
      <select
        {...attributes}
        value={props.value}
        required={props.isRequired}
        onChange={({ currentTarget }) => props.onChange(currentTarget.value as Value)}
      >
        {props.options.map(([value, title]) => (
          <option key={value} value={value}>
            {title}
          </option>
        ))}
      </select>
    )}
  </Field>
);

export const Checkbox = ({ label, value, onChange }: { label: string } & Controlled<boolean>) => (
  <label class="choice">
    <input
      type="checkbox"
      checked={value}
      onChange={({ currentTarget }) => onChange(currentTarget.checked)}
    />
    {label}
  </label>
);

type ChoiceProps<Value> = { label: string; options: Options<Value> } & Controlled<Value>;

export function RadioGroup<Value extends string>({ label, options, value, onChange }: ChoiceProps<Value>) {
  const name = useId();
  return (
    <fieldset>
      <legend>{label}</legend>
      {options.map(([option, title]) => (
        <label key={option} class="choice">
          <input type="radio" name={name} checked={option === value} onChange={() => onChange(option)} />
          {title}
        </label>
      ))}
    </fieldset>
  );
}

/** A compact switch between a few views, such as time ranges. */
export const Segmented = <Value extends string>({ label, options, value, onChange }: ChoiceProps<Value>) => (
  <fieldset class="segmented" aria-label={label}>
    {options.map(([option, title]) => (
      <button key={option} type="button" aria-pressed={option === value} onClick={() => onChange(option)}>
        {title}
      </button>
    ))}
  </fieldset>
);

/** A search box for the list next to it. */
export const FilterField = ({ label, value, onChange }: { label: string } & Controlled<string>) => (
  <span class="filter">
    <Icon icon={Search} />
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={value}
      onInput={({ currentTarget }) => onChange(currentTarget.value)}
    />
  </span>
);
