/** The `kv` subcommands that also work without `kv`. */
const kvShortcuts: ReadonlySet<string> = new Set(['get', 'set', 'swap', 'del', 'ls', 'watch']);

/** After `skerry set`, these words select a subcommand of the set type instead of naming a key. */
const setSubcommands: ReadonlySet<string> = new Set(['add', 'remove', 'has', 'values', 'help']);

/** Expands shortcuts: `skerry get KEY` becomes `skerry kv get KEY`, and so on. */
export function expandShortcut(args: readonly string[]): readonly string[] {
  const [first = '', second] = args;
  if (first === 'help' && second !== undefined && second !== 'set' && kvShortcuts.has(second)) return ['kv', ...args];
  if (!kvShortcuts.has(first)) return args;
  const isType =
    first === 'set' && (second === undefined || setSubcommands.has(second) || second === '--help' || second === '-h');
  return isType ? args : ['kv', ...args];
}
