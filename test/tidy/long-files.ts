/** The files that may exceed the line limit, each with the reason why splitting it would make it harder to read. */
export const longFiles: Readonly<Record<string, string>> = {
  'packages/protocol/src/testing/message-schemas.ts': 'It is one table of all messages.',
  'packages/replica/src/partition.ts':
    'One class wires the parts of a partition together and lists the order of its turn.',
  'packages/replica/src/replica.ts': 'One class wires the parts of a node together and lists the order of a turn.',
  'packages/replica/src/state/regions/regions.ts':
    'One class applies the commands that change the regions, their logs and their reports, which must change together.',
  'packages/replica/src/testing/world.ts': 'One class simulates the clocks, disks and network of a region.',
  'packages/server/src/node-server.ts': 'One class wires the parts of a server together, and starts and stops them.',
  'packages/server/src/requests.ts': 'One class takes a request through the steps of the admit stage, in order.',
};
