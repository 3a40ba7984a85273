import { type ComponentChildren, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { type ApiError, CONNECTION_LOST } from '../api.ts';
import { t } from '../i18n.ts';
import { CodeBlock } from './code.tsx';
import { Icon } from './icon.tsx';
import { InlineCode } from './inline-code.tsx';
import { TONE_ICONS, type Tone } from './tone.ts';

interface AlertProps {
  tone: Tone;
  title: ComponentChildren;
  actions?: ComponentChildren;
  /** Makes screen readers announce the alert when it appears. */
  role?: 'alert' | 'status';
  children?: ComponentChildren;
}

/** Shows a message in a colored box, with optional details and buttons. */
export const Alert = ({ tone, title, actions, role, children }: AlertProps) => (
  <div class="alert" data-tone={tone} role={role}>
    <Icon icon={TONE_ICONS[tone]} isSpinning={tone === 'busy'} />
    <div class="alert-text">
      <p class="alert-title">{title}</p>
      {children}
    </div>
    {actions && <div class="row">{actions}</div>}
  </div>
);

/** The error at the top of the page, if there is one. */
export const PageError = createContext<ApiError | undefined>(undefined);

/**
 * Shows the first line of an error, followed by its other lines and its hint.
 * @param isNested hides a lost connection and the `PageError`, so that they are shown only once
 */
export function ErrorAlert({
  error,
  isNested = false,
}: {
  error: Pick<ApiError, 'code' | 'message' | 'hint'> | undefined;
  isNested?: boolean;
}) {
  const isRepeated = useContext(PageError)?.message === error?.message || error?.code === CONNECTION_LOST;
  if (!error || (isNested && isRepeated)) return null;
  const [cause = '', ...details] = error.message.split('\n');
  // A message indents the output that it quotes.
  const { output = [], remarks = [] } = Object.groupBy(details, (line) =>
    line.startsWith('    ') ? 'output' : 'remarks',
  );
  const advice = [...remarks, error.hint].filter(Boolean).join('\n');
  return (
    <Alert tone="bad" role="alert" title={<InlineCode text={cause} />}>
      {output.length > 0 && (
        <CodeBlock label={t('Error details')}>{output.map((line) => line.slice(4)).join('\n')}</CodeBlock>
      )}
      {advice && (
        <p class="muted multiline">
          <InlineCode text={advice} />
        </p>
      )}
    </Alert>
  );
}
