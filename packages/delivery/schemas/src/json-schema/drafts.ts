import { Ajv, type Options } from 'ajv';
import Draft04 from 'ajv-draft-04';
import { Ajv2019 } from 'ajv/dist/2019.js';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { uniqueItems } from './values.ts';

/** A later draft has a greater number. Draft 06 is read as draft 07, which only adds keywords. */
export type Draft = 4 | 7 | 2019 | 2020;

/** The draft of a schema without `$schema`. */
export const defaultDraft: Draft = 2020;

export const draftNames: Readonly<Record<Draft, string>> = { 4: '04', 7: '07', 2019: '2019-09', 2020: '2020-12' };

export const metaSchemaUris: Readonly<Record<Draft, string>> = {
  4: 'http://json-schema.org/draft-04/schema',
  7: 'http://json-schema.org/draft-07/schema',
  2019: 'https://json-schema.org/draft/2019-09/schema',
  2020: 'https://json-schema.org/draft/2020-12/schema',
};

const draftsByPath = new Map<string | undefined, Draft>([
  ['', defaultDraft],
  ['draft-04/', 4],
  ['draft-06/', 7],
  ['draft-07/', 7],
  ['draft/2019-09/', 2019],
  ['draft/2020-12/', 2020],
]);

/** The draft whose meta-schema has this URI, in one of the spellings that people use. */
export function draftOf(uri: unknown): Draft | undefined {
  if (typeof uri !== 'string') return undefined;
  return draftsByPath.get(/^https?:\/\/(?:www\.)?json-schema\.org\/(.*)schema\/?#?$/.exec(uri)?.[1]);
}

export const commonOptions: Options = {
  strict: false,
  ownProperties: true,
  validateFormats: false,
  validateSchema: false,
  logger: false,
  inlineRefs: false,
  verbose: true,
  code: { optimize: false },
};

/** An instance of Ajv that knows the draft's meta-schema. */
export function metaSchemasOf(draft: Draft): Pick<Ajv, 'getSchema'> {
  const DraftAjv = { 4: Draft04.default, 7: Ajv, 2019: Ajv2019, 2020: Ajv2020 }[draft];
  return new DraftAjv(commonOptions).removeKeyword('uniqueItems').addKeyword(uniqueItems);
}
