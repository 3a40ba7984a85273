import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';
import xtermCss from '@xterm/xterm/css/xterm.css';
import { onThemeChange } from '../ui/theme.ts';

/** The size of a terminal, in characters. */
export interface TerminalSize {
  rows: number;
  columns: number;
}

/** A terminal emulator. xterm is large, so this module is loaded only when a terminal is opened. */
export interface TerminalScreen {
  size(): TerminalSize;
  write(bytes: Uint8Array): void;
  focus(): void;
  close(): void;
}

/**
 * Creates a terminal that fills the element.
 * @param handlers.onKeys receives typed or pasted text
 */
export function createScreen(
  element: HTMLElement,
  handlers: { onKeys: (text: string) => void; onSize: (size: TerminalSize) => void },
): TerminalScreen {
  const forbidStyles = allowStyles();
  const currentTheme = () => {
    const { color, backgroundColor } = getComputedStyle(element);
    return {
      foreground: color,
      background: backgroundColor,
      cursor: color,
      selectionBackground: '#4a90d966',
    };
  };
  const terminal = new Terminal({
    theme: currentTheme(),
    fontFamily: getComputedStyle(element).fontFamily,
    fontSize: 13,
    cursorBlink: true,
    scrollback: 5_000,
    minimumContrastRatio: 4.5,
  });
  const stopFollowingTheme = onThemeChange(() => {
    terminal.options.theme = currentTheme();
  });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(element);
  terminal.attachCustomKeyEventHandler((event) => {
    // Leave Shift+Tab to the browser, so that keyboard users can move the focus out.
    if (event.key === 'Tab' && event.shiftKey) return false;
    // Ctrl+C copies if text is selected. That clears the selection, so the next Ctrl+C interrupts.
    return !(event.key === 'c' && event.ctrlKey && terminal.hasSelection());
  });
  const onCopy = () => setTimeout(() => terminal.clearSelection());
  element.addEventListener('copy', onCopy);
  terminal.onData(handlers.onKeys);
  terminal.onResize(({ rows, cols: columns }) => handlers.onSize({ rows, columns }));
  fit.fit();
  const resized = new ResizeObserver(() => fit.fit());
  resized.observe(element);
  return {
    size: () => ({ rows: terminal.rows, columns: terminal.cols }),
    write: (bytes) => terminal.write(bytes),
    focus: () => terminal.focus(),
    close: () => {
      resized.disconnect();
      stopFollowingTheme();
      element.removeEventListener('copy', onCopy);
      terminal.dispose();
      forbidStyles();
    },
  };
}

/**
 * Lets xterm apply its styles while a terminal is open. xterm writes them as text into `style`
 * elements and attributes, which the Content Security Policy forbids to prevent injection. The
 * policy allows the same styles through the CSS object model, so this function redirects them
 * there. Returns a function that undoes the change.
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
  adopt(xtermCss);
  const create = Document.prototype.createElement;
  document.createElement = (name: string, options?: ElementCreationOptions) => {
    if (name === 'style') {
      const sheet = adopt('');
      // The policy rejects even an empty `style` element.
      const substitute = create.call(document, 'template');
      return Object.defineProperty(substitute, 'textContent', {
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
