import { parseSync, Visitor, type ESTree } from 'rolldown/utils';

/** CI runs these files, and they use neither real time nor I/O. */
export function isDeterministicCiFile(path: string): boolean {
  return /(?:^|\/)[\w-]+(?:\.core)?\.test\.ts$/.test(path);
}

/** Returns the titles, as the source has them, of the tests that a file neither skips nor expects to fail. */
export function testTitles(source: string): string[] {
  const titles: string[] = [];
  let skippedUntil = 0;
  new Visitor({
    CallExpression: ({ callee, arguments: [title], start, end }) => {
      const [name = '', ...modifiers] = namesIn(callee);
      if (start < skippedUntil || !['describe', 'it', 'test'].includes(name)) return;
      if (modifiers.some((modifier) => /^(?:skip|skipIf|runIf|todo|fails)$/.test(modifier))) skippedUntil = end;
      else if (name === 'describe') return;
      else if (title?.type === 'Literal') titles.push(String(title.value));
      else if (title?.type === 'TemplateLiteral') titles.push(title.quasis.map(({ value }) => value.cooked).join('%s'));
    },
  }).visit(parseSync('test.ts', source).program);
  return titles;
}

/** Returns `['it', 'each']` for `it.each(cases)`. */
function namesIn(node: ESTree.Node): string[] {
  if (node.type === 'Identifier') return [node.name];
  if (node.type === 'MemberExpression') return [...namesIn(node.object), ...namesIn(node.property)];
  return node.type === 'CallExpression' ? namesIn(node.callee) : [''];
}

/** Returns the source of a regular expression for the titles that vitest makes from this one. */
export function titlePattern(title: string): string {
  return title
    .split(/%[sdifjo#$]|\$[\w.]*\w/)
    .map((text) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
    .join('.*');
}
