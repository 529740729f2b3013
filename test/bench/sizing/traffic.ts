/** IPv4, and TCP with timestamps. Headers are much of an idle link's traffic. */
const headerBytes = 52;

/** The arguments of `ss` for {@link outsideBytes}. */
export const socketListArgs = ['-tinpHO', 'state', 'established'];

/**
 * The bytes that each TCP connection from one of these processes to any other has carried in both directions, with headers.
 * The keys are the addresses of the connections.
 */
export function outsideBytes(socketList: string, processIds: readonly number[]): Map<string, number> {
  const own = socketList.split('\n').flatMap((line) => {
    const field = (name: string): number => Number(new RegExp(`\\b${name}[:=](\\d+)`).exec(line)?.[1] ?? 0);
    const [, , local, peer] = line.trim().split(/\s+/);
    const bytes = field('bytes_sent') + field('bytes_received') + headerBytes * (field('segs_out') + field('segs_in'));
    return processIds.includes(field('pid')) ? [{ local, peer, bytes }] : [];
  });
  const outside = own.filter((one) => !own.some(({ local, peer }) => local === one.peer && peer === one.local));
  return new Map(outside.map(({ local, peer, bytes }) => [`${local} ${peer}`, bytes]));
}
