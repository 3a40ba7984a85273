export const FRENCH_DATA: Readonly<Record<string, string>> = {};
