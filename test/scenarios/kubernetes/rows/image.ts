import { Release } from '../release.ts';
import type { Row } from '../trial.ts';

/** A new user installs the chart without building an image, and follows the notes that Helm prints. */
export const image: Row = {
  name: 'image',
  async run(trial) {
    const north = new Release(trial, 'image');
    const notes = await north.helm('install north infra/helm/skerry --create-namespace --set insecure=true');
    const [, remedy] = /^WARNING: no registry has the default image[^]*?\n\n([^]*?)\n\n/m.exec(notes) ?? [];
    if (remedy === undefined) throw new Error(`the notes do not warn about the image: ${notes}`);
    await trial.until('the pods to exist', () => north.pods().length === 3);
    await trial.shell(remedy);
    await north.untilRolledOut();
    await trial.measure(await north.startLoad(), 'after the image is set');
  },
};
