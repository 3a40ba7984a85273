export const FRENCH_CONFIGURATION: Readonly<Record<string, string>> = {};
