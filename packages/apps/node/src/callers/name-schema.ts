import { isName } from '@skerry/base';
import { z } from 'zod';

/** The name of a role, token, issuer or binding. It has no colon, so no token can have the name or identity of a JWT's caller. */
export const nameSchema: z.ZodType<string> = z
  .string()
  .refine(isName, 'must be 1 to 64 characters from A-Z a-z 0-9 . _ - and start and end with a letter or digit');
