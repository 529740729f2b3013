// Follows the flag file in one of the ways that Node.js programs use, and prints the release that it has loaded.
import { readFileSync, statSync, watch } from 'node:fs';
import { dirname } from 'node:path';

const [method = '', file = ''] = process.argv.slice(2);
const load = () => console.log(JSON.parse(readFileSync(file, 'utf8')).flags.release.defaultVariant);

/** Watches the file behind the link, and starts again after each event, because that file may have been replaced. */
function watchFile() {
  const watcher = watch(file, () => {
    watcher.close();
    watchFile();
  });
  load();
}

const methods = {
  directory() {
    // Like viper and most Kubernetes sidecars, it ignores events for other names.
    watch(dirname(file), (_, name) => name === '..data' && load());
    load();
  },
  file: watchFile,
  time() {
    let loadedMs = 0;
    setInterval(() => {
      const { mtimeMs } = statSync(file);
      if (mtimeMs <= loadedMs) return;
      loadedMs = mtimeMs;
      load();
    }, 20);
  },
};

Reflect.get(methods, method)();
