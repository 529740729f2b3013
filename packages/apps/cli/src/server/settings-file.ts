import { readSettingsFile, readTextFile, settingsBytesMax, settingsIn } from '../base/text-file.ts';

/** The limit on uses of a YAML anchor, which protects against files crafted to exhaust memory. */
const aliasesMax = 100;

/** Reads a settings file: as YAML if it has that extension, and otherwise as JSON. Errors do not include the path. */
export async function readServerSettings(path: string): Promise<Record<string, unknown>> {
  if (!/\.ya?ml$/i.test(path)) return readSettingsFile(path);
  const { isScalar, LineCounter, parseDocument, visit } = await import('yaml');
  const lineCounter = new LineCounter();
  // The library's check for duplicate keys takes quadratic time, which would stall a node during a reload.
  const document = parseDocument(readTextFile(path, settingsBytesMax), { lineCounter, uniqueKeys: false });
  const [problem] = [...document.errors, ...document.warnings];
  if (problem !== undefined) throw new Error((problem.message.split('\n')[0] as string).replace(/:$/, ''));
  visit(document, {
    Map: (_, { items }) => {
      const seen = new Set<unknown>();
      for (const { value, range } of items.map(({ key }) => key).filter(isScalar)) {
        if (seen.has(value))
          throw new Error(`keys must be unique at line ${lineCounter.linePos(range?.[0] ?? 0).line}`);
        seen.add(value);
      }
    },
    // Settings parse numbers from text too, and a name such as 01 or 1.10 must keep its spelling.
    Scalar: (_, scalar) => {
      if (typeof scalar.value === 'number') scalar.value = scalar.source;
    },
  });
  return settingsIn(document.toJS({ maxAliasCount: aliasesMax }), 'a mapping of settings, such as "node: a"');
}
