import { z } from 'zod';

/** The JSON Schema of the input of `schema`. Bytes are described as base64. */
export function jsonSchemaOf(schema: z.ZodType): Record<string, unknown> {
  return z.toJSONSchema(schema, {
    io: 'input',
    unrepresentable: 'any',
    override: ({ jsonSchema }) => {
      if (jsonSchema.title === 'bytes') Object.assign(jsonSchema, { type: 'string', contentEncoding: 'base64' });
    },
  }) as Record<string, unknown>;
}
