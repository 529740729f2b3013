import { join } from 'node:path';
import { Checkout } from './repository-checkout.ts';

export interface Size {
  /** An even number, because each service has two environments. */
  readonly targets: number;
  readonly filesPerTarget: number;
}

/** A committed repository in which every target has its own files, and every service its own schema. `name` starts its prefixes. */
export async function generateCheckout(
  root: string,
  name: string,
  { targets, filesPerTarget }: Size,
): Promise<Checkout> {
  const checkout = new Checkout(join(root, name));
  const entries = ['staging', 'prod'].map(
    (environment) =>
      `  - { prefix: '${name}/${environment}/{service}/', from: ['services/{service}/${environment}/'] }\n`,
  );
  checkout.write(
    'skerry.yaml',
    `prune: true\nschemas: { '**.yaml': 'services/{service}/schema.json' }\nrollout: { stages: [1, 100%] }\ntargets:\n${entries.join('')}`,
  );
  for (let service = 0; service < targets / 2; service++) {
    const directory = `services/service-${service}`;
    const schema = { title: directory, required: ['timeoutMs'], properties: { timeoutMs: { type: 'integer' } } };
    checkout.write(`${directory}/schema.json`, JSON.stringify(schema));
    for (const environment of ['staging', 'prod'])
      for (let file = 0; file < filesPerTarget; file++) {
        const hosts = Array.from({ length: 10 }, (_, i) => `  - ${environment}-${service}-${file}-${i}.example.com\n`);
        checkout.write(`${directory}/${environment}/${file}.yaml`, `timeoutMs: 1000\nhosts:\n${hosts.join('')}`);
      }
  }
  await checkout.commitFirst();
  return checkout;
}
