/** The text that replaces a secret. */
export const REDACTED = '[redacted]';

const privateKey = /-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/g;
// A user name without a password is not a secret for ssh, but it may be a token for other schemes.
const urlPassword = /\b([a-z][a-z0-9+.-]*:\/\/)[^\s/"'\\@:]*:[^\s/"'\\]*@/gi;
const urlToken = /\b(https?:\/\/)[^\s/"'\\@]+@/gi;
// Matches a covey token, even a truncated one. The ID is retained, because lists and logs show it
// too.
const coveyToken = /(covey_[0-9a-f]{12}_)[0-9a-f_]+/gi;
const bearer = /\b(Bearer|Basic|X-Consul-Token:?)\s+[A-Za-z0-9+/=._~-]+/gi;

/** Redacts credentials in URLs, private keys, covey tokens and the tokens in HTTP headers. */
export function redactText(text: string): string {
  return text
    .replace(privateKey, REDACTED)
    .replace(urlPassword, `$1${REDACTED}@`)
    .replace(urlToken, `$1${REDACTED}@`)
    .replace(bearer, `$1 ${REDACTED}`)
    .replace(coveyToken, `$1${REDACTED}`);
}
