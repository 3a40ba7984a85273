// The URL fragments of the web UI's pages. Notifications contain them, so old ones must stay valid.

/** Returns the link to the page with these URL segments. */
export const linkTo = (...segments: string[]): string =>
  `#/${segments.map(encodeURIComponent).join('/').replace(/\/+$/, '')}`;

/** Returns the link to an app's page, or to one of its tabs. */
export const appLinkOf = (app: string, ...path: string[]): string => linkTo('app', app, ...path);

/** Returns the links to the tabs that can show the minutes around a time, in Unix milliseconds. */
export const appLinksAt = (app: string, time: string): { logs: string; requests: string } => ({
  logs: appLinkOf(app, 'logs', '', time),
  requests: appLinkOf(app, 'requests', time),
});

/** Whether a segment of a URL is a time in Unix milliseconds. */
export const isTimeSegment = (segment: string): boolean => /^\d{13}$/.test(segment);

/** The reasons and kinds of the problems that an app's output may explain. */
export const LOGGED_PROBLEMS = ['crash-loop', 'out-of-memory', 'out-of-processes', 'service', 'site'];

export const isLoggedProblem = ({ kind, reason }: { kind: string; reason: string }): boolean =>
  LOGGED_PROBLEMS.includes(reason) || LOGGED_PROBLEMS.includes(kind);
