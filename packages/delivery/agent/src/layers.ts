/** The keys that an agent delivers. */
export interface KeySource {
  readonly prefix: string;
  readonly layers: readonly string[];
  /** The region that `{region}` stands for, or null if it is not known yet. */
  readonly home: string | null;
}

const regionVariable = '{region}';

export function needsHome(layers: readonly string[]): boolean {
  return layers.some((layer) => layer.includes(regionVariable));
}

/** The prefixes whose keys become files, the one with the lowest precedence first. */
export function prefixesOf({ prefix, layers, home }: KeySource): string[] {
  if (layers.length === 0) return [prefix];
  return layers.map((layer) => `${prefix}${layer.replaceAll(regionVariable, home ?? regionVariable)}/`);
}

/** Splits the value of `--layers`, without the spaces around each directory and the slashes after it. */
export function splitLayers(text: string): string[] {
  return text.split(',').map((layer) => layer.trim().replace(/(?<=[^/])\/+$/, ''));
}

/** Returns why the value of `--layers` is invalid, as a clause without a subject, or null if it is valid. */
export function layersProblem(layers: readonly string[]): string | null {
  for (const [index, layer] of layers.entries()) {
    const name = JSON.stringify(layer);
    if (layer.split('/').some((segment) => ['', '.', '..'].includes(segment)))
      return `must list directories of the prefix, such as base,{region}, but ${name} is not a relative path below it`;
    if (/[{}]/.test(layer.replaceAll(regionVariable, ''))) return `can use only the variable {region}, not ${name}`;
    if (layers.indexOf(layer) !== index) return `lists ${name} twice`;
  }
  return null;
}
