/** Joins the CSS class names that are set. */
export const classes = (...names: (string | false | undefined)[]): string => names.filter(Boolean).join(' ');
