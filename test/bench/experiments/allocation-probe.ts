import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { isMainThread } from 'node:worker_threads';

// Preloaded into each measured process. SIGUSR2 starts V8's sampling heap profiler, and the next SIGUSR2 stops it. Each
// step is confirmed by a file in the directory that the query of this module's URL names.

const directory = new URL(import.meta.url).searchParams.get('directory');
/** Without the last two options, the profile would hold only the objects that are still alive. */
const sampling = {
  samplingInterval: 32_768,
  includeObjectsCollectedByMajorGC: true,
  includeObjectsCollectedByMinorGC: true,
};
let session: Session | null = null;

function publish(extension: string, content: unknown): void {
  const file = `${directory}/${process.pid}.${extension}`;
  writeFileSync(`${file}.partial`, JSON.stringify(content));
  renameSync(`${file}.partial`, file);
}

function toggle(): void {
  if (session === null) {
    session = new Session();
    session.connect();
    session.post('HeapProfiler.startSampling', sampling, (error) => {
      if (error !== null) throw error;
      publish('started', null);
    });
  } else {
    session.post('HeapProfiler.stopSampling', (error, result) => {
      if (error !== null) throw error;
      publish('heapprofile', result.profile);
    });
    session = null;
  }
}

if (isMainThread) process.on('SIGUSR2', toggle);
