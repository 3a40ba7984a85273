import { FRENCH } from './french.ts';

/** What the pages speak, by the names that these languages have for themselves. */
export const LANGUAGES = { en: 'English', fr: 'Français' } as const;
type Language = keyof typeof LANGUAGES;

const KEPT = 'covey-language';
const isKnown = (name: string | null | undefined): name is Language =>
  name != null && Object.hasOwn(LANGUAGES, name);

/** What somebody has chosen here, else the first of his browser's that there is. */
function languageOf(): Language {
  const kept = typeof localStorage === 'undefined' ? undefined : localStorage.getItem(KEPT);
  if (isKnown(kept)) return kept;
  return navigator.languages.map((each) => each.slice(0, 2)).find(isKnown) ?? 'en';
}

export const language = languageOf();

/** How dates and numbers are written. */
export const locale = { en: 'en-GB', fr: 'fr-FR' }[language];

/** Counts once the pages are loaded anew: that is when their texts are made. */
export const choose = (name: string): void => localStorage.setItem(KEPT, name);

const textFor = (english: string): string => (language === 'fr' && FRENCH[english]) || english;

/** `{}` stands for the next of the values, `{1}` for the second one. */
const PLACE = /\{(\d?)\}/;

/** A text of ours, written in English where it stands; the test beside it finds those without French. */
export function t(english: string, ...values: readonly (string | number)[]): string {
  return filled(textFor(english), values).join('');
}

/** The same with links and the like in it. */
export function rich<Values extends readonly unknown[]>(
  english: string,
  ...values: Values
): (Values[number] | string)[] {
  return filled(textFor(english), values);
}

function filled<Value>(text: string, values: readonly Value[]): (Value | string)[] {
  let next = 0;
  return text.split(PLACE).map((part, at) => {
    if (at % 2 === 0) return part;
    const index = part === '' ? next : Number(part);
    next += 1;
    return values[index] ?? '';
  });
}

/** API values whose English term differs from the value. */
const ENGLISH_TERMS = new Map([['prove', 'test restore']]);

/** Returns the term for an API value, such as a state or an operation, or else the value itself. */
export const word = (value: string): string =>
  (language === 'en' && ENGLISH_TERMS.get(value)) || textFor(value);
