import type { Operation, ValueChange } from '@skerry/api';
import { assertPresent, ByteWriter, utf8Encode } from '@skerry/base';
import { encodeValue } from '@skerry/crdt';
import { RegionsWorld } from '../regions-world.ts';
import { set } from '../world.ts';

export function setFields(fields: object): ValueChange {
  return { type: 'map', action: 'update', fields: utf8Encode(JSON.stringify(fields)) };
}

export function removeFields(...names: string[]): ValueChange {
  return { type: 'map', action: 'remove', names };
}

/**
 * Three regions write a map of ten fields concurrently, with and without a quorum, between writes of another key. They also
 * add and remove fields that never recur. Returns the map's largest stored size after each of these numbers of writes.
 */
export function mapBytesAfter(counts: readonly number[]): number[] {
  const world = new RegionsWorld({ nodes: [1, 1, 1] });
  world.awaitLeaders();
  world.run(2_000);
  const operationOf = (at: number): Operation => {
    const field = { [`field${at % 10}`]: String(at).padStart(8, '0') };
    const change = [setFields({ ...field, [at]: true }), setFields(field), removeFields(String(at - 2))][at % 3];
    return { kind: 'update', key: 'k', change: change as ValueChange, consistent: Math.floor(at / 3) % 4 > 0 };
  };
  let written = 0;
  return counts.map((count) => {
    while (written < count) {
      const calls = Array.from({ length: Math.min(90, count - written) }, () => {
        const region = world.regions[Math.floor(written / 3) % 3] as string;
        return world.call(region, operationOf(written++));
      });
      calls.push(...world.regions.map((region) => world.call(region, set('other', 'x'))));
      for (const call of calls) if (world.settle(call).kind !== 'key') throw new Error(JSON.stringify(call.answer));
    }
    world.run(1_000);
    world.until(() => world.isConverged());
    return Math.max(...world.regions.map((region) => storedBytes(world, region)));
  });
}

function storedBytes(world: RegionsWorld, region: string): number {
  const [replica] = world.world(region).core('n1').replicasForTests;
  const writer = new ByteWriter();
  encodeValue(writer, assertPresent(replica?.state.read('k'), 'the map').value);
  return writer.finish().length;
}
