// The part of `skerry status` about other regions. It asks their nodes, and runs the console's diagnosis on the reports.
import {
  diagnose,
  emptyCluster,
  idOf,
  overviewOf,
  told,
  type Cluster,
  type Finding,
  type NodeStatus,
} from '@skerry/diagnosis';
import { locate, type AdminConnection } from '../../shared/cluster/admin.ts';
import { visible } from '../../shared/output/format.ts';
import { shortList } from '../../shared/regions/summary.ts';

/** A node's status, or the reason why it gave none. */
export interface NodeReply {
  readonly region: string;
  readonly node: string;
  readonly reply: NodeStatus | { readonly problem: string };
}

/** A finding, and all regions that have it. */
type FindingGroup = Finding & { readonly regions: string[] };

/** The ids of the findings about the links inside a region, which the table of `status` does not show. */
const missingLinkIds = /^(?:peer-links|partitioned) /;

/** Asks every node that `own` lists for the other regions. An evicted region is no longer expected to respond. */
export function askOtherRegions(own: NodeStatus, connection: AdminConnection): Promise<NodeReply[]> {
  const others = own.regions.filter(({ state }) => state === 'up' || state === 'down');
  return Promise.all(
    others.flatMap(({ region, nodes }) =>
      nodes.map(async (address): Promise<NodeReply> => {
        const located = await locate({ ...address, region }, connection);
        return { region, node: address.node, reply: 'problem' in located ? located : (located.status as NodeStatus) };
      }),
    ),
  );
}

/** Leaves out the faults inside `ownRegion` that the table and the warnings of `status` already show. */
export function troubleText(ownRegion: string, replies: readonly NodeReply[]): string {
  const statuses = replies.flatMap(({ reply }) => ('problem' in reply ? [] : [reply]));
  if (statuses.length === 0) return `\nCould not ask other regions, because no node of ${ownRegion} gave its status.\n`;
  let cluster = emptyCluster;
  for (const status of statuses) cluster = told(cluster, { kind: 'answered', status, isHost: false });
  for (const asked of replies)
    if ('problem' in asked.reply) cluster = told(cluster, { kind: 'silent', id: idOf(asked), atMs: 0 });
  const findings = findingsToShow(cluster, ownRegion);
  const lines = [
    ...findingLines(findings),
    ...unaskedLines(cluster, ownRegion, replies),
    ...unconfirmedLines(findings, replies),
  ];
  return lines.length === 0 ? '' : `\n${lines.map(visible).join('\n')}\n`;
}

function findingsToShow(cluster: Cluster, ownRegion: string): FindingGroup[] {
  const own = cluster.nodes.filter(({ region }) => region === ownRegion);
  const ownWarnings = new Set(own.flatMap(({ status }) => status?.warnings?.map(({ what }) => what) ?? []));
  const isOwnNode = (id: string): boolean => own.some((node) => node.id === id);
  // Some warnings, such as that of an unfinished upgrade, are the same in every region.
  const groups = new Map<string, FindingGroup>();
  for (const finding of diagnose(cluster)) {
    const { id, region, nodes = [], title, effect, nextStep } = finding;
    const isShown = region === ownRegion || ownWarnings.has(effect) || (nodes.length > 0 && nodes.every(isOwnNode));
    // The finding `hidden` speaks of a browser, and `unaskedLines` replaces it. `status` warns of `first-voters` itself.
    if ((isShown && !missingLinkIds.test(id)) || id === 'hidden' || id === 'first-voters') continue;
    const key = JSON.stringify([title, effect, nextStep]);
    const group = groups.get(key) ?? { ...finding, regions: [] };
    groups.set(key, group);
    if (region !== undefined) group.regions.push(region);
  }
  return [...groups.values()];
}

function findingLines(findings: readonly FindingGroup[]): string[] {
  return findings.flatMap(({ regions, title, effect, nextStep }, at, all) => [
    `Trouble${regions.length === 0 ? '' : ` in ${shortList(regions)}`}: ${title}.`,
    `  ${effect}`,
    // Each halted replica has a finding of its own, and all have one remedy.
    ...(nextStep === all[at + 1]?.nextStep ? [] : [`  ${nextStep}`]),
  ]);
}

/** A node that its own region reports as down has a finding instead. */
function unaskedLines(cluster: Cluster, ownRegion: string, replies: readonly NodeReply[]): string[] {
  const problems = new Map(
    replies.flatMap((each) => ('problem' in each.reply ? [[idOf(each), each.reply.problem]] : [])),
  );
  return overviewOf(cluster).regions.flatMap(({ name, state, nodes }) => {
    const isSilent = state !== 'up' && state !== 'leaderless';
    const unasked = nodes.filter(({ presence }) => isSilent || presence === 'hidden');
    const [first] = unasked;
    if (name === ownRegion || (!isSilent && first === undefined)) return [];
    const subject = isSilent ? name : `${shortList(unasked.map((node) => node.name))} of ${name}`;
    const cause =
      first === undefined ? 'no node is known yet' : `${first.name}: ${problems.get(first.id) ?? 'not asked'}`;
    return [`Could not ask ${subject}, so a halt or a full disk there is not shown (${cause}).`];
  });
}

/**
 * While only some regions have noticed that another one failed, their reports describe a broken link to a running region.
 * The console waits for such a finding to last, but this command asks only once.
 */
function unconfirmedLines(findings: readonly Finding[], replies: readonly NodeReply[]): string[] {
  const responding = new Set(replies.flatMap(({ region, reply }) => ('problem' in reply ? [] : [region])));
  const hasSilentRegion = replies.some(({ region }) => !responding.has(region));
  return hasSilentRegion && findings.some(({ mayBeTransient }) => mayBeTransient === true)
    ? [
        'The regions need a few seconds to notice a failure. If this trouble is new, run the command again before you act.',
      ]
    : [];
}
