/**
 * The user name with which a client of a protected site sends its password or a covey token. With
 * the colon it has 12 bytes, so Caddy can recognize it by a fixed prefix of the base64 text.
 */
export const SITE_LOGIN_NAME = 'covey-login';
