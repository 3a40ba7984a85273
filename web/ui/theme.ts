/**
 * Calls `listener` whenever the theme may have changed, for code that draws on a canvas. Returns a
 * function that stops listening.
 */
export function onThemeChange(listener: () => void): () => void {
  const system = matchMedia('(prefers-color-scheme: dark)');
  const selection = new MutationObserver(listener);
  system.addEventListener('change', listener);
  selection.observe(document.documentElement, { attributeFilter: ['data-theme'] });
  return () => {
    system.removeEventListener('change', listener);
    selection.disconnect();
  };
}
