import { type Directive, directive } from '../ast.ts';
import { v1PathPattern } from './matching.ts';
import { singleArgument, type V1Converter } from './site.ts';

/**
 * Converts `internal PATH`. Clients get 404 for the path, but an upstream can serve it with
 * X-Accel-Redirect (see `accelRedirectLines`).
 */
export const convertInternal: V1Converter = (all) =>
  all.map((from) => {
    const path = singleArgument(from, 'one path');
    const pattern = v1PathPattern(path);
    return directive(['error', ...(pattern === '*' ? [] : [pattern]), '404'], undefined, from.name.position);
  });

/**
 * Returns the `reverse_proxy` lines that replace a response with X-Accel-Redirect by the path that
 * the header names. The site's upstreams and files serve that path.
 * @param serve the site's handlers that follow `internal`
 */
export function accelRedirectLines(serve: readonly Directive[]): Directive[] {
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
