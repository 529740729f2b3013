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

/** `${VAR}`, `$VAR`, `$(command)`, `{{ template }}`, `%VAR%`, `<name>`, and their relatives in other tools. */
const unexpanded =
  /\$\{.*\}|\$\(.*\)|\{\{.*\}\}|<%.*%>|^\$(?:env:)?[A-Za-z_]\w*$|^%\w+%$|^<.*>$|^[#%]?\{[A-Za-z_][\w.]*\}#?$|^(__|@@?)[A-Z]\w*\1$/;
/** Words that ask the reader of an example to fill in a value. */
const instruction =
  /(^|[^a-z])((change|replace)[-_ ]?(me|this|with)|placeholder|redacted)+([^a-z]|$)|^your[-_ ].*(token|secret|password)$|(token|secret|password)[-_ ](goes[-_ ])?here$|^(x{3,}|\*{3,}|todo)$/i;
/** The name of a secret in place of its value, as in `tls://me:PASSWORD@host`. */
const secretName = /^([A-Z]+_)*(PASSWORD|TOKEN|[A-Z]+_SECRET)$/;

/** True if `text` contains a variable or a template that nothing has expanded. */
export function isUnexpanded(text: string): boolean {
  return unexpanded.test(text);
}

/** Why `secret` is plainly not a secret, or null. The result continues a sentence about the setting, and never quotes the value. */
export function placeholderProblem(secret: string): string | null {
  const text = secret.trim().replace(/^(["'])(.*)\1$/s, '$2');
  if (isUnexpanded(text))
    return 'is an unexpanded variable or template, which Skerry does not expand: give the secret itself';
  return instruction.test(text) || secretName.test(text)
    ? 'is a placeholder that anybody can guess: give the real secret'
    : null;
}
