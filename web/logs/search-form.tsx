import { Search } from 'lucide';
import { useState } from 'preact/hooks';
import { MINUTE_MS } from '../../src/lib/durations.ts';
import { isTimeSegment } from '../../src/lib/ui-links.ts';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { Field, TextField } from '../ui/fields.tsx';

/** The fields that `SearchLogs` and `Requests` share. Each may be empty. */
export interface LogSearch {
  since: string;
  until: string;
  pattern: string;
}

/** Returns the minute of a `datetime-local` input in UTC. */
const toUtcMinute = (local: string): string => local && `${new Date(local).toISOString().slice(0, 16)}Z`;

const toLocalMinute = (utc: string): string => {
  const at = new Date(utc);
  return utc && new Date(at.getTime() - at.getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 16);
};

/** A problem is noticed up to a minute after its cause, and a crash loop only at the third crash. */
const MINUTES_AROUND = { before: 5, after: 1 };

/** Returns the search for the minutes around a URL segment with Unix milliseconds. Any other text selects no period. */
export function searchAround(segment: string): LogSearch {
  const minuteAt = (minutes: number) =>
    isTimeSegment(segment)
      ? `${new Date(Number(segment) + minutes * MINUTE_MS).toISOString().slice(0, 16)}Z`
      : '';
  return { since: minuteAt(-MINUTES_AROUND.before), until: minuteAt(MINUTES_AROUND.after), pattern: '' };
}

/** Asks for a period in the browser's time zone, and for a pattern. */
export function LogSearchForm({
  initial,
  onSearch,
}: {
  initial: LogSearch;
  onSearch: (search: LogSearch) => void;
}) {
  const [since, setSince] = useState(toLocalMinute(initial.since));
  const [until, setUntil] = useState(toLocalMinute(initial.until));
  const [pattern, setPattern] = useState('');
  const submit = (event: Event) => {
    event.preventDefault();
    onSearch({ since: toUtcMinute(since), until: toUtcMinute(until), pattern });
  };
  return (
    <form class="row log-search" onSubmit={submit}>
      <MinuteField label={t('First minute')} value={since} onChange={setSince} />
      <MinuteField label={t('Last minute')} value={until} onChange={setUntil} />
      <TextField
        label={t('Regular expression')}
        example="error|timeout"
        value={pattern}
        onChange={setPattern}
      />
      <Button type="submit" icon={Search}>
        {t('Search')}
      </Button>
    </form>
  );
}

interface MinuteFieldProps {
  label: string;
  value: string;
  onChange: (value: string) => void;
}

const MinuteField = ({ label, value, onChange }: MinuteFieldProps) => (
  <Field label={label}>
    {(attributes) => (
      <input
        {...attributes}
        type="datetime-local"
        max="2199-12-31T23:59"
        value={value}
        onInput={({ currentTarget }) => onChange(currentTarget.value)}
      />
    )}
  </Field>
);
