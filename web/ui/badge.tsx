import type { ComponentChildren } from 'preact';
import type { Tone } from './tone.ts';

/** Shows a status in a word or two. */
export const Badge = ({ tone = 'neutral', children }: { tone?: Tone; children: ComponentChildren }) => (
  <span class="badge" data-tone={tone}>
    <span class="truncate">{children}</span>
  </span>
);
