import { Command } from 'commander';
import { exitCode } from '@skerry/processes';
import { formatJson } from '../../shared/output/format.ts';
import { bytesOf, readOptions, withReadFlags, type ReadFlags } from '../../shared/invocation/call-flags.ts';
import { onInvocation, withConnection, withDeadline } from '../../shared/invocation/command.ts';
import { printView } from '../../shared/invocation/print-responses.ts';
import { without } from './bytes.ts';
import type { ChangeOf, CliTypeOf, TypeContext } from './type.ts';
import { onRead, onUpdate, viewResult, withUpdateFlags } from './typed.ts';

const bytes = { as: 'bytes' as const };

export const set: CliTypeOf<'set'> = {
  command: (cli) => command({ cli, type: set }),
  read: async (client, key, options) =>
    viewResult(await client.setOf(key, bytes).values(options), (elements) => ({ type: 'set', elements })),
  update: async (client, { key, change }, options) =>
    viewResult(await client.setOf(key, bytes)[change.action](change.element, options), () => null),
  changesTo({ elements }, now) {
    // An empty set is created by adding an element and removing it again.
    if (now?.type !== 'set' && elements.length === 0) return [add(Buffer.of()), remove(Buffer.of())];
    const had = now?.type === 'set' ? now.elements : [];
    // Removals come first, because they may make room for the additions.
    return [...without(had, elements).map(remove), ...without(elements, had).map(add)];
  },
  restore(loser) {
    const elements = loser.type === 'set' ? loser.elements : [];
    return elements.length === 0
      ? 'it was a removal, and the ledger does not record which elements it removed'
      : elements.map(add);
  },
};

function add(element: Uint8Array): ChangeOf<'set'> {
  return { type: 'set', action: 'add', element };
}

function remove(element: Uint8Array): ChangeOf<'set'> {
  return { type: 'set', action: 'remove', element };
}

function command(context: TypeContext): Command {
  const all = new Command('set').addHelpText(
    'after',
    `
These commands work on the set data type. To set a key to a value, use skerry kv set.

Examples:
  skerry set add app/hosts alpha
  skerry set values app/hosts`,
  );
  for (const action of ['add', 'remove'] as const) {
    const one = withUpdateFlags(
      action,
      action === 'add' ? 'add an element to a set' : 'remove an element from a set',
    ).argument('<element>', 'the element, or - to read it from standard input');
    if (action === 'remove') one.alias('rm');
    all.addCommand(
      onUpdate(context, one, async (invocation, [, element = '']) => ({
        type: 'set',
        action,
        element: await bytesOf(element, invocation),
      })),
    );
  }
  all.addCommand(hasCommand(context));
  const values = withReadFlags(withDeadline(withConnection(new Command('values'))))
    .description('print the elements, one per line; exit code 2 if the key does not exist')
    .argument('<key>');
  all.addCommand(onRead(context, values));
  return all;
}

function hasCommand(context: TypeContext): Command {
  const command = withReadFlags(withDeadline(withConnection(new Command('has'))))
    .description('print true if the set contains the element; otherwise print false and exit with code 2')
    .argument('<key>')
    .argument('<element>', 'the element, or - to read it from standard input');
  return onInvocation<ReadFlags>(context.cli, command, async (invocation, flags, [key = '', element = '']) => {
    const wanted = await bytesOf(element, invocation);
    const result = invocation.checkOrigin(await context.type.read(invocation.db, key, readOptions(flags, invocation)));
    if (!result.valid) return printView(invocation, result, () => '');
    const elements = result.view?.type === 'set' ? result.view.elements : [];
    const isIn = elements.some((each) => Buffer.compare(each, wanted) === 0);
    invocation.terminal.out(invocation.output === 'json' ? formatJson({ valid: true, has: isIn }) : `${isIn}\n`);
    return isIn ? exitCode.valid : exitCode.refused;
  });
}
