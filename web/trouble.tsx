import { GONE, type Refusal } from './api.ts';
import { InlineCode } from './inline-code.tsx';

/**
 * What went wrong, and what to do.
 * @param isBelow it is a part of a page: what all of that lacks is said once, at the top
 */
export function Trouble({
  error,
  isBelow = false,
}: {
  error: Pick<Refusal, 'code' | 'message' | 'hint'> | undefined;
  isBelow?: boolean;
}) {
  if (!error || (isBelow && error.code === GONE)) return null;
  return (
    <div class="trouble" role="alert">
      <p>
        <InlineCode text={error.message} />
      </p>
      {error.hint && (
        <p class="soft">
          <InlineCode text={error.hint} />
        </p>
      )}
    </div>
  );
}
