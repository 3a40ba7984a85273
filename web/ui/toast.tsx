import { X } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { t } from '../i18n.ts';
import { Button } from './button.tsx';
import { Icon } from './icon.tsx';
import { TONE_ICONS, type Tone } from './tone.ts';

interface Message {
  text: string;
  tone: Tone;
}

/** How long a confirmation stays visible. An error stays until the user closes it. */
const VISIBLE_MS = 6_000;

let addMessage: ((message: Message) => void) | undefined;

/** Shows a short message in the corner of the window. */
export const showToast = (text: string, tone: Tone = 'ok'): void => addMessage?.({ text, tone });

/** The corner of the window that shows the messages of `showToast`, and the toasts in `children`. */
export function Toasts({ children }: { children: ComponentChildren }) {
  const [messages, setMessages] = useState<readonly Message[]>([]);
  const remove = (message: Message) => setMessages((all) => all.filter((each) => each !== message));
  useEffect(() => {
    addMessage = (message) => {
      setMessages((all) => [...all.filter(({ text }) => text !== message.text), message]);
      if (message.tone !== 'bad') setTimeout(() => remove(message), VISIBLE_MS);
    };
  }, []);
  return (
    <aside class="toasts" aria-label={t('Messages')}>
      {children}
      <div role="status">
        {messages.map((message) => (
          <Toast
            key={message.text}
            tone={message.tone}
            title={message.text}
            onClose={() => remove(message)}
          />
        ))}
      </div>
    </aside>
  );
}

interface ToastProps {
  tone: Tone;
  title: ComponentChildren;
  actions?: ComponentChildren;
  onClose?: (() => void) | undefined;
  children?: ComponentChildren;
}

export const Toast = ({ tone, title, actions, onClose, children }: ToastProps) => (
  <div class="card toast" data-tone={tone}>
    <div class="row">
      <Icon icon={TONE_ICONS[tone]} isSpinning={tone === 'busy'} />
      <p>{title}</p>
      {actions}
      {onClose && <Button variant="quiet" isSmall icon={X} label={t('Dismiss')} onClick={onClose} />}
    </div>
    {children && <div class="stack tight">{children}</div>}
  </div>
);
