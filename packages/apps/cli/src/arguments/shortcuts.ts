import { commonFlags } from './command-named.ts';

/** The `kv` subcommands that also work without `kv`. */
const kvShortcuts: ReadonlySet<string> = new Set(['get', 'set', 'swap', 'del', 'rm', 'ls', 'watch']);

/** After `skerry set`, these words select a subcommand of the set type instead of naming a key. */
const setSubcommands: ReadonlySet<string> = new Set(['add', 'remove', 'has', 'values', 'help']);

/** Expands shortcuts: `skerry get KEY` becomes `skerry kv get KEY`, and so on. */
export function expandShortcut(args: readonly string[]): readonly string[] {
  const [first = '', second] = args;
  if (first === 'help' && second !== undefined && second !== 'set' && kvShortcuts.has(second)) return ['kv', ...args];
  if (!kvShortcuts.has(first)) return args;
  return first === 'set' && meansSetType(args.slice(1)) ? args : ['kv', ...args];
}

/** Whether the words after `skerry set` are a command for the set type, as opposed to a key and its value. */
function meansSetType([word, ...rest]: readonly string[]): boolean {
  // Scripts rely on `skerry set rm VALUE` to write the key "rm". The removal, `set rm KEY ELEMENT`, has two operands.
  if (word === 'rm') return countOperands(rest) !== 1;
  return word === undefined || setSubcommands.has(word) || word === '--help' || word === '-h';
}

/** The flags of `kv set` that take a value, besides the common flags. */
const valueFlags: ReadonlySet<string> = new Set([
  '--timeout',
  '--wait-regions',
  '--copies',
  '-m',
  '--message',
  '--bypass',
  '--expires-in',
  '--expires-at',
]);

/** Counts the words that are neither a flag nor a flag's value. A single dash and a negative number are operands. */
function countOperands(words: readonly string[]): number {
  let count = 0;
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? '';
    if (word === '--') return count + words.length - at - 1;
    if (valueFlags.has(word) || commonFlags[word] === true) at++;
    else if (!/^-[^\d.]/.test(word)) count++;
  }
  return count;
}
