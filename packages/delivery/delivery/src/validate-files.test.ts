import { encodeSchemaRecord, schemaKeys } from '@skerry/delivery-records';
import { expect, test, vi } from 'vitest';
import { sopsYamlSample } from '../../../../test/support/encrypted-samples.ts';
import { plan } from './plan.ts';
import { connectToNewNode } from './testing/clients.ts';
import { filesOf } from './testing/files.ts';

test('without a manifest, an unencrypted file is sent to the node only if no schema requires its encryption', async () => {
  const db = await connectToNewNode();
  const strict = { pattern: 'strict-*', format: 'sops', schema: null, secret: false } as const;
  await db.txn({ then: [{ set: schemaKeys('a/').current, value: encodeSchemaRecord({ schemas: [strict] }) }] });
  const validate = vi.spyOn(db, 'validate');
  const files = filesOf([
    ['free.age', 'text'],
    ['strict-1.sops.yaml', sopsYamlSample('a: hunter2\n')],
    ['strict-2.sops.yaml', sopsYamlSample()],
  ]);
  const { problems } = await plan(db, files, { prefix: 'a/' });
  const sent = validate.mock.calls.flatMap(([values]) => values.filter(({ value }) => value?.length !== 0));
  expect(sent.map(({ key }) => key)).toEqual(['a/strict-2.sops.yaml', 'a/free.age']);
  expect(problems.map(({ message }) => message)).toEqual([
    expect.stringMatching(/^a\/strict-1.sops.yaml, line 1: .* has a plain value.*\(schema "a\/strict-\*"\)$/),
  ]);
});
