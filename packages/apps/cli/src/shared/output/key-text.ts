/*
 * Escapes keys for line-based output to shells. A key may contain a newline. Unescaped, `a⏎b` would look like two keys
 * to a script, and `kv del b` would delete the wrong key. Such a key is printed in ANSI-C quotes (`$'…'`), which
 * Skerry's commands, bash and zsh all decode. A key that itself looks like an escaped key is escaped too. All other
 * keys are printed unchanged.
 */

const begin = "$'";
const end = "'";

const short: Readonly<Record<string, string>> = { '\n': 'n', '\r': 'r', '\t': 't', '\\': '\\', "'": "'" };
const long: Readonly<Record<string, string>> = Object.fromEntries(
  Object.entries(short).map(([raw, name]) => [name, raw]),
);

/**
 * Matches line terminators, terminal control characters, and leading or trailing blanks, which the shell's `read`
 * drops. It also matches U+FFFD, which the command line refuses unless it is escaped.
 */
// eslint-disable-next-line no-control-regex -- control characters are what this is about
const needsEscaping = /[\u0000-\u0008\u000a-\u001f\u007f-\u009f\u2028\u2029\ufffd]|^[ \t]|[ \t]$/;

/** Formats a key as one line. {@link keyFromArgument} is the inverse. */
export function keyLine(key: string): string {
  return needsEscaping.test(key) || isEscaped(key) ? escape(key) : key;
}

/**
 * Formats a key for output that is not line-based, such as NUL-separated output. Escapes only keys that {@link keyFromArgument}
 * would misread.
 */
export function keyArgument(key: string): string {
  return isEscaped(key) ? escape(key) : key;
}

/** Returns the key that an argument denotes, unescaping it if necessary. */
export function keyFromArgument(argument: string): string {
  return isEscaped(argument) ? unescape(argument) : argument;
}

/** True only for the exact form that {@link keyLine} prints. `$'x'` has nothing to escape, so it is a literal key. */
function isEscaped(text: string): boolean {
  if (!text.startsWith(begin) || !text.endsWith(end) || text.length < begin.length + end.length) return false;
  const key = unescape(text);
  return escape(key) === text && (needsEscaping.test(key) || isEscaped(key));
}

function escape(key: string): string {
  // eslint-disable-next-line no-control-regex -- as above
  const inside = key.replace(/[\u0000-\u001f\u007f-\u009f\u2028\u2029\ufffd\\']/g, (character) => {
    const name = short[character];
    return `\\${name ?? `u${character.charCodeAt(0).toString(16).padStart(4, '0')}`}`;
  });
  return begin + inside + end;
}

function unescape(text: string): string {
  return text
    .slice(begin.length, -end.length)
    .replace(/\\(?:u([0-9a-f]{4})|(.))/gs, (whole, code: string | undefined, name: string | undefined) =>
      code === undefined ? (long[name ?? ''] ?? whole) : String.fromCharCode(Number.parseInt(code, 16)),
    );
}
