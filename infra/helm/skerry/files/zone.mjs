// @ts-check
/** Prints the zone of the Kubernetes node that runs this pod. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { readObject, variable } from './kubernetes.mjs';

/** A pod must be able to restart while the Kubernetes API is down, and starting without its zone would move partitions. */
const lastZoneFile = `${variable('SKERRY_DATA_FOLDER')}.zone`;
const lastZone = existsSync(lastZoneFile) ? readFileSync(lastZoneFile, 'utf8') : '';

let zone = lastZone;
try {
  const node = await readObject(`/api/v1/nodes/${variable('POD_NODE_NAME')}`);
  zone = node?.metadata?.labels?.['topology.kubernetes.io/zone'] ?? '';
  if (zone !== lastZone) writeFileSync(lastZoneFile, zone);
} catch (error) {
  console.error(`cannot update the zone, using "${zone}": ${/** @type {Error} */ (error).message}`);
}
console.log(zone);
