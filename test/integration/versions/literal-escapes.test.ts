// The fixture `agent-0.7-escapes`: the `secrets` of an agent's record for a dotenv file with literal escapes, and that file's plaintext.
import { expect, test } from 'vitest';
import { commandInputOf } from '../../../packages/delivery/agent/src/command/environment.ts';
import {
  intactPlaintext,
  isRecordedSecrets,
  type RecordedSecrets,
} from '../../../packages/delivery/agent/src/recorded-secrets.ts';
import { readJson } from './folders.ts';

test('the literal escapes that an agent of version 0.7 has recorded give the command the same variables', () => {
  const { secrets, plaintext } = readJson<{ secrets: RecordedSecrets; plaintext: string }>(
    'agent-0.7-escapes',
    'secrets.json',
  );
  const content = intactPlaintext(secrets, () => Buffer.from(plaintext)).get('db.sops.env') ?? new Uint8Array();

  expect(isRecordedSecrets(secrets)).toBe(true);
  expect(Object.fromEntries(commandInputOf(new Map([['db.env', content]]), ['db.env']).variables)).toEqual({
    LINES: 'a\nb',
    CREDENTIAL: '{\n"key": "a\\nb"\n}',
  });
});
