import { Check, Copy, Terminal } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { shellQuote } from '../../src/lib/shell-quote.ts';
import { t } from '../i18n.ts';
import { Button } from './button.tsx';
import { Icon } from './icon.tsx';
import { showToast } from './toast.tsx';

/** The arguments of a `covey` command, or a complete command line that is already quoted. */
export type CliCommand = readonly string[] | string;

/** Shows a CLI command with a button that copies it. */
export function Command({ command }: { command: CliCommand }) {
  const text = typeof command === 'string' ? command : ['covey', ...command].map(shellQuote).join(' ');
  return (
    <div class="command">
      <Icon icon={Terminal} />
      {/* A browser would otherwise break the line within a flag, after its hyphens. */}
      <code>
        {text.split(/(--[a-z-]+)/).map((part, at) =>
          at % 2 === 1 ? (
            <span key={at} class="nowrap">
              {part}
            </span>
          ) : (
            part
          ),
        )}
      </code>
      <CopyButton text={text} label={t('Copy the command')} />
    </div>
  );
}

export function CopyButton({ text, label }: { text: string; label: string }) {
  const [copied, setCopied] = useState<string>();
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => setCopied(text),
      () => showToast(t('The browser denied access to the clipboard.'), 'bad'),
    );
  const isCopied = copied === text;
  return (
    <Button
      variant="quiet"
      isSmall
      icon={isCopied ? Check : Copy}
      label={isCopied ? t('Copied') : label}
      onClick={copy}
    />
  );
}

/** The distance from the bottom within which a block still follows new text. */
const FOLLOW_MARGIN_PX = 24;

/**
 * Shows a file or a program's output in a scrollable box.
 * @param followsEnd keeps the last line in view unless the user has scrolled up
 */
export function CodeBlock({
  label,
  followsEnd = false,
  children,
}: {
  label: string;
  followsEnd?: boolean;
  children: ComponentChildren;
}) {
  const box = useRef<HTMLElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (followsEnd && isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [children]);
  const onScroll = ({ currentTarget }: { currentTarget: HTMLElement }) => {
    const { scrollHeight, scrollTop, clientHeight } = currentTarget;
    isAtEnd.current = scrollHeight - scrollTop - clientHeight < FOLLOW_MARGIN_PX;
  };
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need the focus to scroll
    <figure class="code-block" ref={box} tabIndex={0} aria-label={label} onScroll={onScroll}>
      {children}
    </figure>
  );
}
