import type { IconNode } from 'lucide';
import { h } from 'preact';

/** Draws a Lucide icon. Screen readers skip it, so the text next to it must convey its meaning. */
export const Icon = ({ icon, isSpinning = false }: { icon: IconNode; isSpinning?: boolean }) => (
  <svg class={isSpinning ? 'icon spin' : 'icon'} viewBox="0 0 24 24" aria-hidden="true">
    {icon.map(([tag, attributes]) => h(tag, attributes))}
  </svg>
);
