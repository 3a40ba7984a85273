import { formatDateTime, formatRelativeTime } from '../format.ts';

/** Shows a time in Unix milliseconds relative to now, with the date as a tooltip. 0 is a dash. */
export const RelativeTime = ({ at }: { at: number }) =>
  at > 0 ? (
    <time class="nowrap" dateTime={new Date(at).toISOString()} title={formatDateTime(at)}>
      {formatRelativeTime(at)}
    </time>
  ) : (
    <span class="muted">–</span>
  );
