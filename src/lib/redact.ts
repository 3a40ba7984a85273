/** The text that replaces a secret. */
export const REDACTED = '[redacted]';

const privateKey = /-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/g;
// A user name alone is no secret for ssh, but it may be a token for the other schemes.
const urlPassword = /\b([a-z][a-z0-9+.-]*:\/\/)[^\s/"'\\@:]*:[^\s/"'\\]*@/gi;
const urlToken = /\b(https?:\/\/)[^\s/"'\\@]+@/gi;
// One of covey's, also a part of it. Its id stays, which lists and logs show too.
const ownToken = /(covey_[0-9a-f]{12}_)[0-9a-f_]+/gi;
const bearer = /\b(Bearer|Basic|X-Consul-Token:?)\s+[A-Za-z0-9+/=._~-]+/gi;

/** The text without credentials in URLs, private keys, covey's tokens and those of HTTP headers. */
export function redactText(text: string): string {
  return text
    .replace(privateKey, REDACTED)
    .replace(urlPassword, `$1${REDACTED}@`)
    .replace(urlToken, `$1${REDACTED}@`)
    .replace(bearer, `$1 ${REDACTED}`)
    .replace(ownToken, `$1${REDACTED}`);
}
