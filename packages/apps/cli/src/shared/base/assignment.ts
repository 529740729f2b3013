import { CliError } from '@skerry/processes';

/**
 * Refuses the name in an argument such as `name = Ana`, which would silently create a field that ends with a space. `remedy` says how
 * to give such a name on purpose.
 */
export function checkAssignedName(name: string, argument: string, remedy = ''): void {
  if (name !== '' && name === name.trim()) return;
  const problem = name === '' ? 'the name is missing' : `the name ${JSON.stringify(name)} starts or ends with a space`;
  throw new CliError(`${argument}: ${problem}. Write NAME=VALUE without spaces around the name${remedy}`);
}
