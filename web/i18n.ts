/** The languages of the web UI, each with its native name. */
export const LANGUAGES = { en: 'English', fr: 'Français' } as const;
type Language = keyof typeof LANGUAGES;

const LANGUAGE_STORAGE_KEY = 'covey-language';
const isSupported = (name: string | null | undefined): name is Language =>
  name != null && Object.hasOwn(LANGUAGES, name);

/**
 * Returns the language that the user selected, or else the first supported one in the browser's
 * preferences.
 */
function detectLanguage(): Language {
  const stored = typeof localStorage === 'undefined' ? undefined : localStorage.getItem(LANGUAGE_STORAGE_KEY);
  if (isSupported(stored)) return stored;
  return navigator.languages.map((each) => each.slice(0, 2)).find(isSupported) ?? 'en';
}

export const language = detectLanguage();

/** The locale for dates and numbers. */
export const locale = { en: 'en-GB', fr: 'fr-FR' }[language];

/**
 * Stores the selected language. It takes effect after a reload, because many texts are translated
 * at load time.
 */
export const saveLanguage = (name: string): void => localStorage.setItem(LANGUAGE_STORAGE_KEY, name);

/** The translations of the selected language. Only its users download them. */
const dictionary = new Map(language === 'fr' ? Object.entries((await import('./french.ts')).FRENCH) : []);

const translate = (english: string): string => dictionary.get(english) ?? english;

/** `{}` stands for the next value, `{1}` for the second one. */
const PLACEHOLDER = /\{(\d?)\}/;

/**
 * Translates an English text and fills in its placeholders. `test/unit/web/french.test.ts` fails
 * for a text that has no translation.
 */
export function t(english: string, ...values: readonly (string | number)[]): string {
  return fillPlaceholders(translate(english), values).join('');
}

/** Like `t`, for a text that is defined in `src`. The test of the translations lists these texts. */
export const translateImported = (english: string, ...values: readonly string[]): string =>
  fillPlaceholders(translate(english), values).join('');

/** Like `t`, but the values may be elements, such as links. */
export function rich<Values extends readonly unknown[]>(
  english: string,
  ...values: Values
): (Values[number] | string)[] {
  return fillPlaceholders(translate(english), values);
}

function fillPlaceholders<Value>(text: string, values: readonly Value[]): (Value | string)[] {
  let next = 0;
  return text.split(PLACEHOLDER).map((part, at) => {
    if (at % 2 === 0) return part;
    const index = part === '' ? next : Number(part);
    next += 1;
    return values[index] ?? '';
  });
}

/** API values whose English term differs from the value. */
const ENGLISH_TERMS = new Map([
  ['prove', 'test restore'],
  ['rehearse', 'rehearsal'],
  ['cp', 'file copy'],
]);

/** Returns the term for an API value, such as a state or an operation, or else the value itself. */
export const translateTerm = (value: string): string =>
  (language === 'en' && ENGLISH_TERMS.get(value)) || translate(value);
