import { Program } from '../../../support/harness/program.ts';
import { lineEnds, type PacketLine } from '../../lib/packet-line.ts';
import { whileDisturbed, type Disturbances } from './schedule.ts';
import type { Transfer } from './workloads.ts';

const receiver = `
let left = Number(process.argv[1]);
const count = (data) => (left -= data.length) === 0 && console.log('received');
const accept = (socket) => { console.log('accepted'); socket.on('data', count); };
net.createServer(accept).listen(7000, () => console.log('listening'));`;

const sender = `
const socket = net.connect(7000, process.argv[2]);
process.stdin.once('data', () => socket.write(Buffer.alloc(Number(process.argv[1]))));`;

/** Sends `bytes` over one open TCP connection. The result is infinite if they do not arrive within `timeoutMs`. */
export async function sendOverPlainTcp(
  line: PacketLine,
  { bytes, timeoutMs, ...disturbances }: Disturbances & { readonly bytes: number; readonly timeoutMs: number },
): Promise<Transfer> {
  const { networks } = line;
  const [near, far] = lineEnds;
  const programs: Program[] = [];
  const start = (host: string, source: string): Program => {
    const node = [process.execPath, '-e', source, String(bytes), networks.address(far)];
    const program = new Program(['ip', 'netns', 'exec', networks.namespace(host), ...node]);
    programs.push(program);
    return program;
  };
  try {
    const receiving = start(far, receiver);
    await receiving.prints('listening');
    const sending = start(near, sender);
    await receiving.prints('accepted');
    return await whileDisturbed(line, disturbances, async (elapsedMs) => {
      sending.child.stdin?.write('\n');
      const hasArrived = (): boolean => receiving.stdout.includes('received');
      await receiving.until('the transfer', () => hasArrived() || elapsedMs() > timeoutMs, Infinity);
      return { ms: hasArrived() ? elapsedMs() : Infinity, wireBytes: (await line.counters()).wireBytes };
    });
  } finally {
    await Promise.all(programs.map((program) => program.kill()));
  }
}
