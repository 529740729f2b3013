import { readFileSync } from 'node:fs';

/** The file descriptors that one port may use for its connections. */
export interface DescriptorShare {
  /** Returns the function that releases the descriptor, or null if none is left. */
  take(): (() => void) | null;
}

/** The descriptors that clients cannot use: a sixteenth of the limit within these bounds, and never more than half of it. */
const reservedMin = 256;
const reservedMax = 4_096;

/**
 * Divides the process's limit on open files, so that clients cannot use up what the node itself needs. All ports share a
 * pool. A quarter of the reserve is for the peer port, an eighth for the admin port, and the rest for storage, worker
 * processes and outgoing connections.
 */
export class DescriptorBudget {
  readonly limit: number;
  /** The share of the client, etcd and Consul ports, which is the pool. */
  readonly clients: DescriptorShare;
  readonly peers: DescriptorShare;
  readonly admin: DescriptorShare;
  /** The connections that were refused since the start. */
  refusedCount = 0;

  /** `onRefused` is called for each refused connection. */
  constructor(limit: number, onRefused: () => void = () => {}) {
    this.limit = limit;
    const reserved = Math.min(limit / 2, reservedMax, Math.max(reservedMin, limit / 16));
    const pool = counted(limit - reserved);
    const refuse = (): null => {
      this.refusedCount++;
      onRefused();
      return null;
    };
    const withOwn = (own: DescriptorShare): DescriptorShare => ({ take: () => own.take() ?? pool.take() ?? refuse() });
    this.clients = withOwn(counted(0));
    this.peers = withOwn(counted(reserved / 4));
    this.admin = withOwn(counted(reserved / 8));
  }
}

function counted(count: number): DescriptorShare {
  let free = Math.floor(count);
  const release = (): void => void free++;
  return { take: () => (free > 0 ? (free--, release) : null) };
}

/** The number of files that this process may have open. It is infinite if the system has no such limit, or does not tell. */
export function openFilesLimit(): number {
  const limit = Number(process.platform === 'linux' ? limitOnLinux() : limitInReport());
  return limit > 0 ? limit : Number.POSITIVE_INFINITY;
}

function limitOnLinux(): unknown {
  try {
    return /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1];
  } catch {
    return limitInReport();
  }
}

/** Making a report takes tens of milliseconds. */
function limitInReport(): unknown {
  const report = process.report.getReport() as { userLimits?: { open_files?: { soft?: unknown } } };
  return report.userLimits?.open_files?.soft;
}
