import { posix } from 'node:path';

const pageReference = /docs\/[\w/-]+\.md(?:#[\w-]+)?/;
const flagOrVariable = /(?<![\w-])(?:--[a-z][a-z\d-]*|-[a-z]\b|[A-Z]+_[A-Z_]+(?:=\w+)?)/;
/** Markdown would turn an address with a placeholder into a dead link. */
const address = /\b[a-z]+:\/\/(?:[^\s,;]*[^\s,;.)])?/;
const markup = /[\\`*_<>[\]$~]/;
const inlineParts = new RegExp(
  `(${pageReference.source})|(${flagOrVariable.source}|${address.source})|${markup.source}`,
  'g',
);

/** Links the pages that `text` names, sets flags, variables and addresses in code font, and escapes other markup. */
export function inline(text: string): string {
  return text.replaceAll(inlineParts, (match: string, page?: string, code?: string) => {
    if (page !== undefined) return `[${page}](${posix.relative('docs/reference', page)})`;
    return code === undefined ? `\\${match}` : `\`${code}\``;
  });
}
