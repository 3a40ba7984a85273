// Rules for user input that peers enforce, and that the CLI or the web UI checks before a call.

export const MAX_ENV_FILE_BYTES = 512 * 1024;

/** Linux does not start a process with a variable of more than 128 KiB. */
export const MAX_VARIABLE_BYTES = 64 * 1024;

/** The same limit as for Docker's own secrets. */
export const MAX_SECRET_BYTES = 500 * 1024;

/** The limit for a compose file that is an app's complete source. */
export const MAX_COMPOSE_BYTES = 256 * 1024;

/** The limit for a file that a browser copies into an app. */
export const MAX_BROWSER_UPLOAD_BYTES = 2 * 1024 ** 3;

/** The names of a project's main file, in the order in which compose searches for them. */
export const COMPOSE_FILES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];

/** The compose loader uses this prefix for variables of its own. */
export const INTERNAL_VARIABLE_PREFIX = 'COVEY_INTERNAL_';

/** Whether a variable is an app's own secret. A random value does not suit the credentials of another service. */
export const isOwnSecretName = (name: string): boolean =>
  /(^|_)(PASSWORD|PASS|SECRET|SECRET_KEY(_BASE)?|SALT)$/i.test(name) &&
  !/ADMIN|API|AWS|CLIENT|LDAP|MAIL|S3|SMTP|STRIPE/i.test(name);

/** Whether the value of a template's variable is hidden while the user types it. */
export const isHiddenInputName = (name: string): boolean => /PASS|SECRET|TOKEN|KEY/i.test(name);

/** Allows the characters that compose accepts in the names of an env file. */
export const isVariableName = (name: string): boolean =>
  /^[\p{L}\p{N}_.[\]-]{1,128}$/u.test(name) && !name.startsWith(INTERNAL_VARIABLE_PREFIX);

/** The name of a service in a compose file. */
export const SERVICE_NAME = /^[\w.-]{1,200}$/;

/** Follows Docker's rule. Such a name is safe as a file name and in a Consul key. */
export const SECRET_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;

/** A user name must be valid both in a certificate and in the name of a Docker network. */
export const USER_NAME = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/;

/** A full SHA-1 or SHA-256 hash of a git commit. */
export const COMMIT_HASH = /^[0-9a-f]{40}([0-9a-f]{24})?$/;

/** The name of a template in its catalog. */
export const TEMPLATE_NAME = /^[A-Za-z0-9][\w.-]{0,99}$/;

/** A site that a site user may open: `HOST` or `HOST/PATH` in lower case. The host may be a wildcard. */
export const isGrantedSite = (site: string): boolean =>
  site.length <= 500 && /^(\*\.)?[a-z\d_-]+(\.[a-z\d_-]+)*(\/[a-z\d_~-][a-z\d_.~-]*)*$/.test(site);

/** An address that is safe in an HTTP header, and that no app could read as a list of addresses. */
export const isEmailAddress = (text: string): boolean =>
  text.length <= 254 && /^[\w.!#$%&'*+/=?^`{|}~-]+@[A-Za-z\d.-]+$/.test(text);
