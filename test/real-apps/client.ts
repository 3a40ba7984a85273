import type { NodeName } from '../e2e/support.ts';
import type { Browser } from './browser.ts';

/** The node through which all clients connect. It never runs the app. */
export const GATEWAY = 'node3';

/** Used only in the lab, for the duration of a test. */
export const PASSWORD = 'Sesame-of-the-lab-4711';

/** A PNG image of one pixel. */
export const PICTURE = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64',
);

/**
 * A logged-in user who stores notes in an app, as posts, messages or the like. It never logs in
 * again, so a lost session is a failed request. Each method throws if a request fails.
 */
export interface AppClient {
  /** Resolves when the app has acknowledged the note. */
  write(note: string, signal: AbortSignal): Promise<void>;
  /** Returns all stored notes, in any order. */
  read(signal: AbortSignal): Promise<string[]>;
  /** Sends one long poll, and waits for its response. */
  poll?(signal: AbortSignal): Promise<void>;
  /** Checks the parts of the app that notes do not reach. Runs after each operation. */
  verify?(): Promise<void>;
  close?(): void;
}

/** Returns a note that `notesIn` can find. */
export const noteNumber = (number: number): string => `note-${number}`;

/** Returns the notes in a response, each once. */
export const notesIn = (text: string): string[] => [...new Set(text.match(/\bnote-\d+\b/g))];

/** A page that a user has published on a site. */
export interface PublishedPage {
  text: string;
  /** The path of the page that contains the text and the picture. */
  page: string;
  /** The path of the picture, as the page references it. */
  picture: string;
}

/** The administrator of a site that has pages with pictures. */
export interface SiteAuthor {
  logIn(site: Browser, node: NodeName): Promise<void>;
  /** Publishes a page with a picture. Requires a login. */
  write(site: Browser, node: NodeName, text: string): Promise<PublishedPage>;
}
