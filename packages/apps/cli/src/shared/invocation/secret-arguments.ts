/* Keeps secrets out of the messages that quote a command line, because those messages end up in the logs of CI and systemd. */
import { hiddenSecret, nearest, withoutCredentials, withoutSecrets } from '@skerry/base';

const secretFlags = ['--access-token', '--bootstrap-token', '--client-secret'];

/** The arguments as a message may show them. */
export function shownArguments(args: readonly string[]): string[] {
  return args.map((word, at) => (takesSecret(args[at - 1] ?? '') ? hiddenSecret : shownWord(word)));
}

/** Hides the secrets in a message that may quote some of `args`. */
export function withoutSecretArguments(message: string, args: readonly string[]): string {
  let text = message;
  for (const [at, shown] of shownArguments(args).entries()) {
    const word = args[at] as string;
    // A short secret also occurs inside ordinary words, so a word that is hidden entirely must be in quotes.
    const quote = shown === hiddenSecret ? "'" : '';
    if (shown !== word) text = text.replaceAll(quote + word + quote, () => quote + shown + quote);
  }
  return withoutSecrets(text);
}

/** An unknown option without its value. Any value may be a secret, because the meant option is not known. */
export function shownOption(word: string): string {
  // One dash is followed by a letter and its value, as in -pSECRET, unless it is a mistyped long option.
  const [name = ''] = /^--?[\w-]*(?==)|^--[\w-]*|^-.?/su.exec(word) ?? [];
  const shown = shownWord(name);
  if (shown !== name || name === word) return shown;
  return name + (word[name.length] === '=' ? '=' : '') + hiddenSecret;
}

function shownWord(word: string): string {
  // The separator is missing in --access-tokenSECRET, and the name may be mistyped too.
  const [flag] = /^--[a-z-]*?(toke?n|secre?t)(?=(?!-?(file|s)$)[\w-]+$)/.exec(word) ?? [];
  if (flag !== undefined) return flag + hiddenSecret;
  if (/^([\w.-]+=)?\w+:\/\/[^/]*:.*@/s.test(word))
    return withoutSecrets(word.replace(/\w+:\/\/.*/s, withoutCredentials));
  const [start = '', name = ''] = /^(\p{Pd}+[\w-]+(?=[=:\s])|[\w-]+(?==))./u.exec(word) ?? [];
  return start !== word && isSecretName(name) ? start + hiddenSecret : withoutSecrets(word);
}

/** True if the next argument is the value of this one, and a secret. A stray space may follow the equals sign. */
function takesSecret(word: string): boolean {
  return /^\p{Pd}+[\w-]+=?$/u.test(word) && isSecretName(word.replace(/=$/, ''));
}

function isSecretName(name: string): boolean {
  if (/(token|secret|password|passwd|\b(auth|bearer|jwt|pass|pwd|api-?key))$/i.test(name)) return true;
  // --bootstrap is another option, and only resembles --bootstrap-token.
  return /(to|tk|ke|se?cr)\w*$/i.test(name) && nearest(name, secretFlags) !== null;
}
