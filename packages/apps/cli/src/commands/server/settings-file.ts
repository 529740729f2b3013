import { placeAt } from '@skerry/base';
import { readSettingsFile, readTextFile, settingsBytesMax, settingsIn } from '../../shared/base/text-file.ts';

/** The limit on uses of a YAML anchor, which protects against files crafted to exhaust memory. */
const aliasesMax = 100;

/** Reads a settings file: as YAML if it has that extension, and otherwise as JSON. Errors do not include the path. */
export async function readServerSettings(path: string): Promise<Record<string, unknown>> {
  if (!/\.ya?ml$/i.test(path)) return readSettingsFile(path);
  const { isAlias, isNode, parseDocument, visit } = await import('yaml');
  const text = readTextFile(path, settingsBytesMax);
  // The library's check for duplicate keys takes quadratic time, which would stall a node during a reload.
  const document = parseDocument(text, { prettyErrors: false, uniqueKeys: false });
  const [problem] = [...document.errors, ...document.warnings];
  if (problem !== undefined) {
    // The library quotes the text after a colon, and a secret that begins with ! or > is such a text.
    const [reason] = problem.message.split(/[:;]\s/);
    const { line, column } = placeAt(text, problem.pos[0]);
    throw new Error(`${reason} at line ${line}, column ${column}`);
  }
  visit(document, {
    Map: (_, { items }) => {
      const seen = new Set<string>();
      for (const key of items.map((item) => item.key).filter(isNode)) {
        const name = String(isAlias(key) ? key.resolve(document) : key);
        if (seen.has(name))
          throw new Error(
            `${JSON.stringify(name)} must occur only once, and is repeated at line ${placeAt(text, key.range?.[0] ?? 0).line}`,
          );
        seen.add(name);
      }
    },
    Alias: (_, alias) => {
      if (alias.resolve(document) === undefined)
        throw new Error(
          `the alias at line ${placeAt(text, alias.range?.[0] ?? 0).line} has no anchor; put quotes around a value that begins with *`,
        );
    },
    // Settings parse numbers from text too, and a name such as 01 or 1.10 must keep its spelling.
    Scalar: (_, scalar) => {
      if (typeof scalar.value === 'number') scalar.value = scalar.source;
    },
  });
  return settingsIn(document.toJS({ maxAliasCount: aliasesMax }), 'a mapping of settings, such as "node: a"');
}
