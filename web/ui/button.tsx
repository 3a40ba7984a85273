import { type IconNode, LoaderCircle } from 'lucide';
import type { ComponentChildren } from 'preact';
import { classes } from './classes.ts';
import { Icon } from './icon.tsx';

interface Appearance {
  /** `danger` leads to a destructive action, and `destructive` confirms it. */
  variant?: 'primary' | 'quiet' | 'danger' | 'destructive' | undefined;
  icon?: IconNode | undefined;
  isSmall?: boolean;
  /** The accessible name. A button that shows only an icon needs one. */
  label?: string | undefined;
  children?: ComponentChildren;
}

const attributesOf = ({ variant, isSmall, label, children }: Appearance) => ({
  class: classes('button', variant, isSmall && 'small', !children && 'icon-only'),
  'aria-label': label,
  title: children ? undefined : label,
});

interface ButtonProps extends Appearance {
  type?: 'button' | 'submit';
  isDisabled?: boolean;
  /** Shows a spinner and ignores clicks. Unlike a disabled button, a busy one keeps the focus. */
  isBusy?: boolean;
  isPressed?: boolean;
  /** The ID of the popover that the button opens. */
  opens?: string;
  onClick?: () => void;
}

export function Button(props: ButtonProps) {
  const { type = 'button', icon, isDisabled, isBusy, isPressed, opens, onClick, children } = props;
  return (
    <button
      {...attributesOf(props)}
      type={type}
      disabled={isDisabled}
      aria-disabled={isBusy || undefined}
      aria-pressed={isPressed}
      popovertarget={opens}
      onClick={() => isBusy || onClick?.()}
    >
      {isBusy ? <Icon icon={LoaderCircle} isSpinning /> : icon && <Icon icon={icon} />}
      {children}
    </button>
  );
}

/** A link that looks like a button. */
export const LinkButton = (props: Appearance & { href: string }) => (
  <a {...attributesOf(props)} href={props.href}>
    {props.icon && <Icon icon={props.icon} />}
    {props.children}
  </a>
);
