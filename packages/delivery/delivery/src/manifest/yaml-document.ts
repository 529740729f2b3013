import { decodeValue, ParseError, parseYaml, type ParsedDocument } from '@skerry/schemas';
import { Place, type Mistakes } from './mistakes.ts';

const quoting = 'A path or pattern that has *, ! or { needs quotes';

/** Parses the YAML of a manifest. Returns null if its mistakes leave nothing to read. */
export function parseDocument(bytes: Uint8Array, mistakes: Mistakes): Place | null {
  const onDuplicate = (error: ParseError): void => mistakes.add(error.line, `${describe(error)}; keep only one`);
  let text: string | undefined;
  let documents: readonly ParsedDocument[];
  try {
    text = decodeValue(bytes, 'yaml');
    documents = parseYaml(text.replaceAll('\r\n', '\n'), { asWritten: true, onDuplicate });
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    const isSyntax = text !== undefined && error.rule === 'syntax';
    mistakes.add(error.line ?? 1, isSyntax ? `${describe(error)}. ${quoting}` : describe(error));
    return null;
  }
  const [document, second] = documents;
  if (second !== undefined)
    mistakes.add(second.lineOf([]), 'a second YAML document starts here, but a manifest is one; remove the "---"');
  if (document !== undefined && document.value !== null) return new Place(document, mistakes);
  mistakes.add(1, 'the manifest is empty; it needs "targets", a list of entries with "prefix" and "from"');
  return null;
}

function describe(error: ParseError): string {
  return `the manifest ${error.explained(false)}`;
}
