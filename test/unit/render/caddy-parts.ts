import { type CaddyApp, type CaddySettings, renderCaddy } from '../../../src/render/caddy.ts';

export const settings: CaddySettings = { internalCa: true };

/** Returns an app whose master is node1. */
export function app(caddyfile: string, changes: Partial<CaddyApp> = {}): CaddyApp {
  return { name: 'foo_master.ddb14', master: 'node1', maintenance: false, caddyfile, ...changes };
}

/** Renders the sections of the apps, without the common part of the Caddyfile. */
export function parts(apps: readonly CaddyApp[], changes: Partial<CaddySettings> = {}): string {
  const text = renderCaddy({ node: 'node1', apps, settings: { ...settings, ...changes } });
  return text.slice(text.indexOf('# app'));
}

/** Renders a single site and returns its body, with one level of indentation removed. */
export function site(directives: string, changes: Partial<CaddySettings> = {}): string {
  const lines = parts([app(`https://a.example.com {\n${directives}\n}`)], changes).split('\n');
  return lines
    .slice(2, -2)
    .map((line) => line.slice(4))
    .join('\n');
}
