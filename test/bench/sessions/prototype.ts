import { pathToFileURL } from 'node:url';
import type { Session, Target } from './session.ts';

interface PrototypeClient {
  readonly set: (key: string, value: string) => Promise<{ readonly valid: boolean }>;
  readonly close: () => void;
}

/** Only consistent sets are measured. The prototype has no consistent get. */
export async function prototypeSession({ library = '', endpoints: [leader = ''] }: Target): Promise<Session> {
  const { connect } = (await import(pathToFileURL(library).href)) as {
    connect: (port: number) => Promise<PrototypeClient>;
  };
  const db = await connect(Number(new URL(leader).port));
  const set = async (key: string, value: string): Promise<void> => {
    if (!(await db.set(key, value)).valid) throw new Error('the prototype refused a set');
  };
  return {
    set,
    get: () => Promise.reject(new Error('the prototype has no consistent get')),
    fill: (entries) => Promise.all(entries.map(([key, value]) => set(key, value))),
    close: () => Promise.resolve(db.close()),
  };
}
