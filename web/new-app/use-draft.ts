import { useState } from 'preact/hooks';

/** Drafts may contain passwords, so they are never written to the browser's storage. */
const drafts = new Map<string, object>();

/** Returns the fields of a form, which survive navigation until the page is reloaded. */
export function useDraft<Fields extends object>(
  key: string,
  initial: Fields,
): [Fields, (changes: Partial<Fields>) => void] {
  const read = () => (drafts.get(key) as Fields | undefined) ?? initial;
  const [, render] = useState(read);
  const set = (changes: Partial<Fields>) => {
    drafts.set(key, { ...read(), ...changes });
    render(read);
  };
  return [read(), set];
}
