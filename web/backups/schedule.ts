import type { BackupStoreReply__Output as BackupStoreReply } from '../../src/generated/covey/v1/BackupStoreReply.ts';
import { parseInterval, parseRetention } from '../../src/lib/durations.ts';
import { unlessInvalid } from '../../src/lib/errors.ts';

const parses = (parse: (text: string) => unknown) => (text: string) =>
  unlessInvalid(() => parse(text)) !== undefined;

/** The option of `covey backup store` for each field of the form, and the check of its value. */
const FIELDS = {
  every: { option: '--every', isValid: parses(parseInterval) },
  prove: { option: '--verify', isValid: parses(parseInterval) },
  keep: { option: '--keep', isValid: parses(parseRetention) },
  between: { option: '--between', isValid: (text: string) => /^(\d\d:\d\d-\d\d:\d\d)?$/.test(text) },
  zone: { option: '--zone', isValid: (text: string) => /^\w\S*$/.test(text) },
  limit: { option: '--limit-upload', isValid: (text: string) => /^(0|[1-9]\d{0,8})$/.test(text) },
};

export type ScheduleField = keyof typeof FIELDS;
type ScheduleForm = Record<ScheduleField, string>;

export function scheduleFormOf({
  every,
  prove,
  keep,
  limit,
  between: hours,
}: BackupStoreReply): ScheduleForm {
  const [between = '', zone = Intl.DateTimeFormat().resolvedOptions().timeZone] = hours.split(' ');
  return { every, prove: prove || 'off', keep, between, zone, limit: String(limit) };
}

export const isScheduleValueValid = (field: ScheduleField, value: string): boolean =>
  FIELDS[field].isValid(value);

/** Returns the call that sets the changed fields, or undefined if none changed or one is invalid. */
export function buildScheduleChange(before: ScheduleForm, form: ScheduleForm) {
  const changed = new Set(
    (Object.keys(FIELDS) as ScheduleField[]).filter((field) => form[field] !== before[field]),
  );
  // The peer stores the hours and their time zone together.
  if (form.between === '') changed.delete('zone');
  else if (changed.has('between') || changed.has('zone')) changed.add('between').add('zone');
  if (changed.size === 0 || [...changed].some((field) => !isScheduleValueValid(field, form[field])))
    return undefined;
  const values = { ...form, between: form.between || 'none', limit: Number(form.limit) };
  return {
    request: Object.fromEntries([...changed].map((field) => [field, values[field]])),
    command: [
      'backup',
      'store',
      ...[...changed].flatMap((field) => [FIELDS[field].option, String(values[field])]),
    ],
  };
}
