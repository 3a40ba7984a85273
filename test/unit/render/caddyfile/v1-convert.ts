import { readCaddyfile } from '../../../../src/render/caddyfile/app.ts';
import { printCaddyfile } from '../../../../src/render/caddyfile/printer.ts';

/** Converts the Caddy 1 lines of a site and returns the site's body. */
export function convertWithErrorHandler(lines: string): string {
  const printed = printCaddyfile(readCaddyfile(`# caddy v1\nhttp://a.example.com {\n${lines}\n}`));
  const inner = printed.split('\n').slice(1, -2);
  return inner.map((line) => line.replace(/^ {4}/, '')).join('\n');
}

/** Like `convertWithErrorHandler`, but without the default error handler that every site gets. */
export function convert(lines: string): string {
  return convertWithErrorHandler(lines).replace(
    /\nhandle_errors \{\n {4}respond "\{http.error.status_code\} .*\n\}$/,
    '',
  );
}
