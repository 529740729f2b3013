import { loadConfig } from '@skerry/server';
import { expect, test } from 'vitest';
import { configTable } from './print-config.ts';

test('--print-config hides the bootstrap token', () => {
  const flags = { bootstrapToken: 'a-token-to-begin-with' };
  const file = { node: 'a', region: 'north', dataFolder: 'a', bootstrap: ['a'] };
  const text = configTable(loadConfig({ file, flags }), { flags, environment: {}, file, fileName: 'a.json' });
  expect(text).toMatch(/^bootstrapToken +… +--bootstrap-token +reload$/m);
  expect(text).not.toContain('a-token-to-begin-with');
});

test.each(['top@secret', 'top"secret', '12/secret'])('no part of the NATS password %s is shown', (password) => {
  const natsServers = [`nats://user:${password}@one:4222`, 'nats://two:4222'];
  const file = { node: 'a', region: 'north', dataFolder: 'a', bootstrap: ['a'], natsServers };
  const text = configTable(loadConfig({ file }), { flags: {}, environment: {}, file, fileName: 'a.json' });
  expect(text).toContain('["nats://…@one:4222","nats://two:4222"]');
});
