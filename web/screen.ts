import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';
import look from '@xterm/xterm/css/xterm.css';

/** Characters that a terminal shows. */
export interface Size {
  rows: number;
  columns: number;
}

/** What the page needs of a terminal: it is a large program, loaded when one is opened. */
export interface Screen {
  size(): Size;
  write(bytes: Uint8Array): void;
  focus(): void;
  close(): void;
}

/**
 * A terminal that fills the element.
 * @param told.onKeys gets what is typed or pasted
 */
export function createScreen(
  element: HTMLElement,
  told: { onKeys: (text: string) => void; onSize: (size: Size) => void },
): Screen {
  const forbidStyles = allowStyles();
  const themeNow = () => {
    const { color, backgroundColor } = getComputedStyle(element);
    return {
      foreground: color,
      background: backgroundColor,
      cursor: color,
      selectionBackground: '#4a90d966',
    };
  };
  const terminal = new Terminal({
    theme: themeNow(),
    fontFamily: getComputedStyle(element).fontFamily,
    fontSize: 13,
    cursorBlink: true,
    scrollback: 5_000,
    minimumContrastRatio: 4.5,
  });
  const isDark = matchMedia('(prefers-color-scheme: dark)');
  const onTheme = () => {
    terminal.options.theme = themeNow();
  };
  isDark.addEventListener('change', onTheme);
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(element);
  terminal.attachCustomKeyEventHandler((event) => {
    // Else who has no mouse could not get out.
    if (event.key === 'Tab' && event.shiftKey) return false;
    // With something marked it is to be copied; the next one interrupts.
    return !(event.key === 'c' && event.ctrlKey && terminal.hasSelection());
  });
  const onCopy = () => setTimeout(() => terminal.clearSelection());
  element.addEventListener('copy', onCopy);
  terminal.onData(told.onKeys);
  terminal.onResize(({ rows, cols: columns }) => told.onSize({ rows, columns }));
  fit.fit();
  const resized = new ResizeObserver(() => fit.fit());
  resized.observe(element);
  return {
    size: () => ({ rows: terminal.rows, columns: terminal.cols }),
    write: (bytes) => terminal.write(bytes),
    focus: () => terminal.focus(),
    close: () => {
      resized.disconnect();
      isDark.removeEventListener('change', onTheme);
      element.removeEventListener('copy', onCopy);
      terminal.dispose();
      forbidStyles();
    },
  };
}

/**
 * While a terminal is open: xterm writes styles as text into elements and attributes, which the
 * policy of the pages forbids, since others could do so too. As objects the same is allowed.
 * Gives what ends it.
 */
function allowStyles(): () => void {
  const sheets = new Set<CSSStyleSheet>();
  const adopt = (text: string) => {
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(text);
    sheets.add(sheet);
    document.adoptedStyleSheets.push(sheet);
    return sheet;
  };
  adopt(look);
  const create = Document.prototype.createElement;
  document.createElement = (name: string, options?: ElementCreationOptions) => {
    if (name === 'style') {
      const sheet = adopt('');
      // One for styles is refused even where it is empty.
      const instead = create.call(document, 'template');
      return Object.defineProperty(instead, 'textContent', {
        set: (text: string) => sheet.replaceSync(text),
      });
    }
    const element = create.call(document, name, options);
    if (name !== 'span') return element;
    element.setAttribute = (key, value) => {
      if (key === 'style') element.style.cssText = value;
      else Element.prototype.setAttribute.call(element, key, value);
    };
    return element;
  };
  return () => {
    Reflect.deleteProperty(document, 'createElement');
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => !sheets.has(sheet));
  };
}
