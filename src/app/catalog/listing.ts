// Limits the texts and images that a catalog shows.
import type { TemplateDescription } from './template.ts';

const MAX_TAGS = 12;

/** Removes control characters, and those that could reverse or hide other text. */
const plainLine = (text: string, maxChars: number): string =>
  text
    .slice(0, 4 * maxChars)
    .replace(/[\s\p{Cc}\p{Cf}]+/gu, ' ')
    .trim()
    .slice(0, maxChars);

export function sanitizeDescription(written: TemplateDescription): TemplateDescription {
  const tags = written.tags.slice(0, MAX_TAGS).map((tag) => plainLine(tag, 30).toLowerCase());
  return {
    ...written,
    title: plainLine(written.title, 60),
    description: plainLine(written.description, 300),
    tags: [...new Set(tags.filter(Boolean))],
    website: /^https?:\/\/[!-~]{1,200}$/.test(written.website) ? written.website : '',
  };
}

const LICENSES: readonly (readonly [id: string, text: RegExp])[] = [
  ['Apache-2.0', /Apache License,? Version 2\.0/i],
  ['AGPL-3.0', /GNU AFFERO GENERAL PUBLIC LICENSE Version 3/],
  ['GPL-3.0', /GNU GENERAL PUBLIC LICENSE Version 3/],
  ['GPL-2.0', /GNU GENERAL PUBLIC LICENSE Version 2/],
  ['MPL-2.0', /Mozilla Public License,? Version 2\.0/i],
  ['MIT', /^\W*(The )?MIT License|Permission is hereby granted, free of charge/i],
];

/** Returns the SPDX ID for the text of a license file, or `other`. */
export function licenseOf(text: string): string {
  const start = plainLine(text, 500);
  return LICENSES.find(([, pattern]) => pattern.test(start))?.[0] ?? 'other';
}

export const MAX_LOGO_BYTES = 256 * 1024;

const IMAGE_TYPES = new Map([
  ['svg', 'svg+xml'],
  ['png', 'png'],
  ['jpg', 'jpeg'],
  ['jpeg', 'jpeg'],
  ['webp', 'webp'],
  ['ico', 'x-icon'],
]);

/** An `<img>` never runs these, but a user could open the image in a tab of its own. */
const ACTIVE_CONTENT = /<([\w-]+:)?(script|foreignObject)|\son[a-z]+\s*=|javascript:|<!ENTITY|\0/i;

/** Returns a logo as a `data:` URL, or undefined if it is not a plain image. */
export function logoUrlOf(path: string, content: Buffer): string | undefined {
  const type = IMAGE_TYPES.get(path.split('.').at(-1)?.toLowerCase() ?? '');
  if (type === undefined || (type === 'svg+xml' && ACTIVE_CONTENT.test(content.toString()))) return undefined;
  return `data:image/${type};base64,${content.toString('base64')}`;
}
