import { Help, Option, type Command, type HelpConfiguration } from 'commander';

/** The headings of the options that many commands share. The help lists them in this order, after a command's own. */
export const sharedGroups = {
  consistency: 'Consistency and timeouts:',
  general: 'General options:',
  connection: 'Connection options:',
} as const;

/** Lists the options that `add` declares under `heading`. Options that are declared later are not affected. */
export function inGroup(command: Command, heading: string, add: (command: Command) => void): Command {
  const before = command.options.length;
  add(command);
  for (const option of command.options.slice(before)) option.helpGroup(heading);
  return command;
}

/**
 * Groups the options of a command by task. `groups` maps each heading to long flags that the command has already
 * declared. The help shows the headings and the flags in the given order.
 */
export function groupOptions(command: Command, groups: Readonly<Record<string, readonly string[]>>): void {
  const ordered = Object.entries(groups).flatMap(([heading, flags]) =>
    flags.map((flag) => {
      const option = command.options.find(({ long }) => long === flag);
      if (option === undefined) throw new Error(`the group "${heading}" lists ${flag}, which is not an option`);
      return option.helpGroup(heading);
    }),
  );
  const rank = (option: Option): number => (ordered.includes(option) ? ordered.indexOf(option) : ordered.length);
  command.configureHelp({
    visibleOptions: () => new Help().visibleOptions(command).toSorted((a, b) => rank(a) - rank(b)),
  });
}

const sharedHeadings: readonly string[] = Object.values(sharedGroups);

const layout: HelpConfiguration = {
  // Commander orders the groups by declaration, and most commands declare their connection options first.
  groupItems(_, visible, headingOf) {
    const groups = Help.prototype.groupItems(visible, visible, headingOf);
    return new Map([...groups].toSorted(([a], [b]) => sharedHeadings.indexOf(a) - sharedHeadings.indexOf(b)));
  },
  // Commander shows only the first alias.
  subcommandTerm: (command) =>
    Help.prototype.subcommandTerm(command).replace(/^\S+/, [command.name(), ...command.aliases()].join('|')),
};

/** Applies the layout that the help of every command has, and keeps what the command has configured itself. */
export function layOutHelp(command: Command): void {
  command.configureHelp({ ...layout, ...command.configureHelp() });
  if (command.options.some(({ helpGroupHeading }) => helpGroupHeading === sharedGroups.general))
    command.addHelpOption(new Option('-h, --help', 'display help for command').helpGroup(sharedGroups.general));
}
