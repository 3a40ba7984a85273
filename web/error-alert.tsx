import { type ApiError, CONNECTION_LOST } from './api.ts';
import { InlineCode } from './inline-code.tsx';

/**
 * Shows an error and its hint.
 * @param isNested hides a lost connection, which is shown only once, at the top of the page
 */
export function ErrorAlert({
  error,
  isNested = false,
}: {
  error: Pick<ApiError, 'code' | 'message' | 'hint'> | undefined;
  isNested?: boolean;
}) {
  if (!error || (isNested && error.code === CONNECTION_LOST)) return null;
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
