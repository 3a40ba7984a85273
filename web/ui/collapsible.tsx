import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

/** A collapsible section that renders its content only while it is open. */
export function Collapsible({ title, children }: { title: string; children: () => ComponentChildren }) {
  const [isOpen, setIsOpen] = useState(false);
  return (
    <details onToggle={({ currentTarget }) => setIsOpen(currentTarget.open)}>
      <summary>{title}</summary>
      {isOpen && children()}
    </details>
  );
}
