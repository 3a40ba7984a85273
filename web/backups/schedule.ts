import type { BackupStoreReply__Output as BackupStoreReply } from '../../src/generated/covey/v1/BackupStoreReply.ts';

/** The option of `covey backup store` for each field of the form, and the format of its value. */
const FIELDS = {
  every: { option: '--every', format: /^(off|[1-9]\d{0,5}[smhd])$/i },
  prove: { option: '--verify', format: /^(off|[1-9]\d{0,5}[smhd])$/i },
  keep: { option: '--keep', format: /^(off|\d+[mhdwy](:\d+[mhdwy])+)$/i },
  between: { option: '--between', format: /^(\d\d:\d\d-\d\d:\d\d)?$/ },
  zone: { option: '--zone', format: /^\w\S*$/ },
  limit: { option: '--limit-upload', format: /^(0|[1-9]\d{0,8})$/ },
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
  FIELDS[field].format.test(value);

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
