import { compareNames, listText, type NodeEvent, type NodeFact, shortListText } from '@skerry/diagnosis';

export const topics = ['elections', 'nodes', 'links', 'regions'] as const;
export type Topic = (typeof topics)[number];

/** One occurrence, however many nodes observed it. */
export interface TimelineEntry {
  readonly id: string;
  /** When the first node observed it. */
  readonly atMs: number;
  readonly topic: Topic;
  readonly tone: 'well' | 'soon' | 'wrong' | 'quiet';
  readonly text: string;
  /** The ids of the nodes that the entry is about. */
  readonly about: readonly string[];
  /** The ids of the nodes that observed it. */
  readonly observers: readonly string[];
}

interface Sighting {
  readonly node: NodeFact;
  readonly event: NodeEvent;
}

type Group = [Sighting, ...Sighting[]];

/** Nodes notice one occurrence at different times, because their timeouts run independently. */
const mergeWindowMs = 5_000;
const namesMax = 3;

/** Merges the events of all nodes. The newest entry comes first. */
export function timelineOf(nodes: readonly NodeFact[]): TimelineEntry[] {
  const sightings = nodes.flatMap((node) => node.events.map((event) => ({ node, event })));
  const groups: Group[] = [];
  const latest = new Map<string, Group>();
  for (const sighting of sightings.toSorted((a, b) => a.event.atMs - b.event.atMs)) {
    const key = keyOf(sighting);
    const group = latest.get(key);
    if (group !== undefined && belongsTo(group, sighting)) group.push(sighting);
    else {
      const created: Group = [sighting];
      groups.push(created);
      latest.set(key, created);
    }
  }
  // A region that was down learns of an earlier change of voters when it returns.
  const changes = groups.filter(([{ event }]) => event.kind === 'voters');
  const echoes = changes.filter(
    ([{ event }], i) => event.regions?.join() === changes[i - 1]?.[0].event.regions?.join(),
  );
  return groups
    .filter((group) => !echoes.includes(group))
    .flatMap(entryOf)
    .toReversed();
}

function keyOf({ node, event }: Sighting): string {
  const isClusterWide = ['regionDown', 'regionIndirect', 'evicted', 'natsDown', 'voters'].includes(event.kind);
  return JSON.stringify([isClusterWide ? '' : node.region, event.kind, event.subject, event.active, event.regions]);
}

/** If a node reports the same thing twice, it happened twice. Elections of different partitions are the exception. */
function belongsTo(group: Group, { node, event }: Sighting): boolean {
  const isRepeat = (other: Sighting): boolean =>
    other.node === node && (event.partitions?.some((id) => other.event.partitions?.includes(id)) ?? true);
  return event.atMs - group[0].event.atMs <= mergeWindowMs && !group.some(isRepeat);
}

function entryOf(group: Group): TimelineEntry[] {
  const [{ node, event }] = group;
  const description = describe(group);
  if (description === null) return [];
  const [topic, tone, text] = description;
  const observers = [...new Set(group.map((each) => each.node.id))];
  const namesNode = ['nodeDown', 'member', 'elected'].includes(event.kind);
  const about = namesNode ? [`${node.region}/${event.subject}`] : event.subject === '' ? observers : [];
  return [{ id: `${node.id} ${event.atMs} ${keyOf(group[0])}`, atMs: event.atMs, topic, tone, text, about, observers }];
}

/** Returns null for a kind of event that a newer node reports. */
function describe(group: Group): readonly [Topic, TimelineEntry['tone'], string] | null {
  const [{ node, event }] = group;
  const { subject, active } = event;
  const listed = (names: readonly string[]): string => listText([...new Set(names)].toSorted(compareNames));
  const observers = [...new Set(group.map((each) => each.node))];
  const nodes = observers.length > namesMax ? `${observers.length} nodes` : listed(observers.map(({ name }) => name));
  const regions = shortListText([...new Set(group.map((each) => each.node.region))].toSorted(compareNames));
  const fault = (topic: Topic, began: string, ended: string): ReturnType<typeof describe> =>
    active === true ? [topic, 'wrong', began] : [topic, 'well', ended];
  switch (event.kind) {
    case 'started':
      return ['nodes', 'quiet', `${nodes} started.`];
    case 'nodeDown':
      return fault('nodes', `${subject} became unreachable from ${nodes}.`, `${subject} reconnected to ${nodes}.`);
    case 'member':
      return ['nodes', 'quiet', `${subject} ${active === true ? 'joined' : 'left'} ${node.region}.`];
    case 'diskFull':
      return fault('nodes', `${nodes} ran out of disk space.`, `${nodes} regained free disk space.`);
    case 'diskStalled':
      return fault('nodes', `Disk writes stalled on ${nodes}.`, `Disk writes resumed on ${nodes}.`);
    case 'noQuorum':
      return fault('elections', `${nodes} lost contact with a quorum.`, `${nodes} regained a quorum.`);
    case 'elected':
      return ['elections', 'quiet', `${subject} was elected leader of ${partitionsText(group)} in ${node.region}.`];
    case 'regionDown':
      return fault('links', `${subject} became unreachable from ${regions}.`, `${subject} reconnected to ${regions}.`);
    case 'regionIndirect':
      return active === true
        ? ['links', 'soon', `${regions} lost the direct link to ${subject}, and switched to a relay.`]
        : ['links', 'well', `${regions} regained the direct link to ${subject}.`];
    case 'natsDown':
      return fault('links', `${nodes} lost the connection to NATS.`, `${nodes} reconnected to NATS.`);
    case 'evicted':
      return active === true
        ? ['regions', 'soon', `${subject} was evicted.`]
        : ['regions', 'well', `${subject} rejoined after its eviction.`];
    case 'voters':
      return [
        'regions',
        'quiet',
        `The voting regions changed to ${shortListText((event.regions ?? []).toSorted(compareNames), 7)}.`,
      ];
    default:
      return null;
  }
}

function partitionsText(group: Group): string {
  const ids = [...new Set(group.flatMap(({ event }) => event.partitions ?? []))].toSorted((a, b) => a - b);
  if (ids.length > 4) return `${ids.length} partitions`;
  return `${ids.length === 1 ? 'partition' : 'partitions'} ${listText(ids.map(String))}`;
}
