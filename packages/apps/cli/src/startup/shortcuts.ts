/** The `kv` subcommands that also work without `kv`. */
const kvShortcuts: ReadonlySet<string> = new Set(['get', 'set', 'swap', 'del', 'rm', 'ls', 'watch']);

/** After `skerry set`, these words select a subcommand of the set type instead of naming a key. */
const setSubcommands: ReadonlySet<string> = new Set(['add', 'remove', 'rm', 'has', 'values', 'help']);

/** Expands shortcuts: `skerry get KEY` becomes `skerry kv get KEY`, and so on. */
export function expandShortcut(args: readonly string[]): readonly string[] {
  const [first = '', second] = args;
  if (first === 'help' && second !== undefined && second !== 'set' && kvShortcuts.has(second)) return ['kv', ...args];
  if (!kvShortcuts.has(first)) return args;
  return first === 'set' && meansSetType(args.slice(1)) ? args : ['kv', ...args];
}

/** Whether the words after `skerry set` are a command for the set type, as opposed to a key and its value. */
function meansSetType([word]: readonly string[]): boolean {
  return word === undefined || setSubcommands.has(word) || word === '--help' || word === '-h';
}
