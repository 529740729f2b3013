/** The placeholder for a secret. */
export const hiddenSecret = '…';

/** Private keys, age identities, Skerry's access tokens and JWTs, which people give where the path of a file belongs. */
const secretShapes =
  /-----BEGIN [A-Z ]*PRIVATE KEY-----(.*?-----END [A-Z ]*-----|.*)|AGE-SECRET-KEY-1\w+|skerry_[0-9a-f]{12}_[\w-]{43}|\beyJ[\w-]+\.eyJ[\w.-]+/gs;
const urlCredentials = /\b((?:wss?|https?|nats|tls):\/\/)[^\s/]*@/gi;

/** Hides the secrets that can be recognized by their form, in a message that may quote a setting or an argument. */
export function withoutSecrets(message: string): string {
  return message.replace(secretShapes, hiddenSecret).replace(urlCredentials, `$1${hiddenSecret}@`);
}

/** The name of an unknown setting. After a mistake such as `bootstrapToken:SECRET` in YAML, the name includes the value. */
export function shownName(name: string): string {
  return name.replace(/([=:]).+/s, `$1${hiddenSecret}`);
}
