import { describe, expect, it } from 'vitest';
import { httpSwapBodySchema } from '../http/http.ts';
import { openApiDocument } from './openapi.ts';

describe('the OpenAPI document', () => {
  const document = openApiDocument({ version: '1.2.3' });
  const text = JSON.stringify(document);

  it('references only schemas that it defines', () => {
    const { schemas } = document['components'] as { schemas: Record<string, unknown> };
    const references = [...text.matchAll(/"\$ref":"#\/components\/schemas\/([^"]+)"/g)].map(
      (match) => match[1] as string,
    );
    expect(references.length).toBeGreaterThan(10);
    expect(references.filter((name) => !(name in schemas))).toEqual([]);
  });

  it('gives every operation a unique ID and a problem+json error response', () => {
    const names = [...text.matchAll(/"operationId":"([^"]+)"/g)].map((match) => match[1]);
    expect(new Set(names).size).toBe(names.length);
    expect([...text.matchAll(/"default":\{[^}]*"application\/problem\+json"/g)].length).toBe(names.length);
  });

  it('declares the Skerry-Region header on every response', () => {
    const responses = [...text.matchAll(/"(?:default|[2-5]\d\d)":\{/g)].length;
    expect([...text.matchAll(/"Skerry-Region":\{/g)].length).toBe(responses);
  });

  it('requires and forbids the same body fields as the zod schema', () => {
    const { schemas } = document['components'] as {
      schemas: Record<string, { additionalProperties: boolean; required: string[] }>;
    };
    expect(schemas['SwapBody']).toMatchObject({ additionalProperties: false, required: ['newValue', 'oldValue'] });
    expect(httpSwapBodySchema.safeParse({ newValue: 'a', oldValue: null, more: 1 }).success).toBe(false);
  });
});
