import { type Directive, directive } from '../ast.ts';
import { prefix } from './matching.ts';
import { type Convert, only } from './site.ts';

/**
 * Converts `internal PATH`. Clients get 404 for the path, but an upstream can serve it with
 * X-Accel-Redirect (see `accelRedirectLines`).
 */
export const convertInternal: Convert = (all) =>
  all.map((from) => {
    const path = only(from, 'one path');
    const pattern = prefix(path);
    return directive(['error', ...(pattern === '*' ? [] : [pattern]), '404'], undefined, from.name.position);
  });

/**
 * Returns the `reverse_proxy` lines that replace a response with X-Accel-Redirect by the path that
 * the header names. The site's upstreams and files serve that path.
 * @param serve the site's handlers that follow `internal`
 */
export function accelLines(serve: readonly Directive[]): Directive[] {
  const [proxies, files] = [
    serve.filter(({ name }) => name.text !== 'file_server'),
    serve.filter(({ name }) => name.text === 'file_server'),
  ];
  const inner = [
    directive(['rewrite', '*', '{http.reverse_proxy.header.X-Accel-Redirect}']),
    ...proxies,
    // A file is sent with the upstream's headers, such as its content type and file name.
    ...(files.length === 0
      ? []
      : [
          directive(
            ['copy_response_headers'],
            [directive(['exclude', 'X-Accel-Redirect', 'Content-Length', 'Content-Encoding'])],
          ),
        ]),
    ...files,
  ];
  return [
    directive(['@accel', 'header', 'X-Accel-Redirect', '*']),
    directive(['handle_response', '@accel'], [directive(['route'], inner)]),
  ];
}
