export const FRENCH_CHARTS: Readonly<Record<string, string>> = {};
