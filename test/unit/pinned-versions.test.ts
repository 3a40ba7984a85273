import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

// The lab runs Debian's builds in place of these images, so no other test sees an outdated pin.
it.each([
  ['HAProxy with its security fixes', 'docker-compose.yml', /image: haproxy:([\d.]+)/, '3.0.29'],
  ['a compose that runs lifecycle hooks', 'Dockerfile', /docker\/compose-bin:v([\d.]+)/, '2.40.0'],
  ["a Lexicon with Hetzner's current API", 'Dockerfile', /dns-lexicon==([\d.]+) --hash=/, '3.24.0'],
])('a node gets %s', (_, file, pin, minimum) => {
  const [, pinned = '0'] = pin.exec(readFileSync(file, 'utf8')) ?? [];
  expect(pinned.localeCompare(minimum, 'en', { numeric: true }), `${file} pins ${pinned}`).toBeGreaterThan(
    -1,
  );
});
