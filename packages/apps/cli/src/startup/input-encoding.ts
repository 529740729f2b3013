/**
 * Returns an error message if an argument or a `SKERRY_` variable may not be UTF-8, or null. Node.js has already replaced
 * invalid bytes with U+FFFD, so `café` and `cafè` from a Latin-1 terminal would name the same wrong key. The message does
 * not quote the text, which may be a secret.
 */
export function inputEncodingProblem(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): string | null {
  const inputs = [
    ...args.map((text, index) => [`argument ${index + 1}`, text] as const),
    ...Object.entries(environment).filter(([name]) => name.startsWith('SKERRY_')),
  ];
  const [name] = inputs.find(([, text]) => text?.includes('\uFFFD')) ?? [];
  return name === undefined ? null : `${name} is not UTF-8, or contains U+FFFD; convert it to UTF-8`;
}
