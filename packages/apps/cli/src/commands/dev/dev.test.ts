import { expect, test } from 'vitest';
import { testTerminal } from '../../testing/test-terminal.ts';
import { devCommand } from './dev.ts';

test.each([
  [[], 'json', true],
  [[], undefined, false],
  [['-o', 'table'], 'json', false],
])(
  'skerry dev chooses its output format from the flags %j, and otherwise from SKERRY_OUTPUT=%s',
  async (args, output, isJson) => {
    const context = {
      terminal: testTerminal({ env: { SKERRY_OUTPUT: output } }),
      connect: () => Promise.reject(new Error('nobody is to be asked')),
      exit: 0,
    };
    const given: boolean[] = [];
    const command = devCommand(context, ({ json }) => {
      given.push(json);
      return Promise.resolve(0);
    });
    await command.parseAsync(args, { from: 'user' });
    expect(given).toEqual([isJson]);
  },
);
