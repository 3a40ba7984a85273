import { useState } from 'preact/hooks';
import { LANGUAGES, language, saveLanguage, t } from '../i18n.ts';
import { SelectField } from '../ui/fields.tsx';

const THEME_STORAGE_KEY = 'covey-theme';
const THEMES = { system: t('System'), light: t('Light'), dark: t('Dark') };

const storedTheme = () => localStorage.getItem(THEME_STORAGE_KEY) ?? 'system';

/** Applies the theme that was selected in this browser. */
export function applyTheme(): void {
  document.documentElement.dataset.theme = storedTheme();
}

/** Selects the language and the theme, which the browser stores. */
export function Preferences() {
  const [theme, setTheme] = useState(storedTheme);
  const selectTheme = (next: string) => {
    localStorage.setItem(THEME_STORAGE_KEY, next);
    setTheme(next);
    applyTheme();
  };
  const selectLanguage = (next: string) => {
    saveLanguage(next);
    location.reload();
  };
  return (
    <div class="preferences">
      <SelectField
        label={t('Language')}
        value={language}
        options={Object.entries(LANGUAGES)}
        onChange={selectLanguage}
      />
      <SelectField label={t('Theme')} value={theme} options={Object.entries(THEMES)} onChange={selectTheme} />
    </div>
  );
}
