/** The flags that nearly every command accepts, and whether each takes a value. */
export const commonFlags: Readonly<Record<string, boolean>> = {
  '-o': true,
  '--output': true,
  '--endpoint': true,
  '--cluster': true,
  '--home': true,
  '--failover': false,
  '--no-failover': false,
  '--tls-ca': true,
  '--tls-cert': true,
  '--tls-key': true,
  '--allow-plaintext': false,
  '--access-token': true,
  '--config': true,
};

/** Splits off the common flags that precede the command, such as `-o json` in `skerry -o json get KEY`. */
export function splitSettings(args: readonly string[]): {
  readonly settings: readonly string[];
  readonly rest: readonly string[];
} {
  let at = 0;
  for (let word = args[0]; word !== undefined; word = args[at]) {
    const [name = ''] = word.split('=', 1);
    if (!Object.hasOwn(commonFlags, name)) break;
    at += commonFlags[name] === true && name === word ? 2 : 1;
  }
  return { settings: args.slice(0, at), rest: args.slice(at) };
}

/**
 * Returns the name of the top-level command, or '' if there is none: `kv` for `skerry kv get`, `skerry help kv` and
 * `skerry --help kv`.
 */
export function commandNamed(args: readonly string[]): string {
  return splitSettings(args).rest.find((word) => !word.startsWith('-') && word !== 'help') ?? '';
}
