import type { JSX } from 'preact';
import { useEffect, useId, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import { type ChartData, latestOf, type Series } from '../../model/traffic.ts';

interface LinesProps {
  readonly title: string;
  readonly unit: string;
  /** The text that replaces a chart without series. */
  readonly none: string;
  readonly data: ChartData;
}

type Size = Pick<uPlot.Options, 'width' | 'height'>;

const height = 180;
/** The number of series colours that the style sheet defines. */
const colourCount = 8;
const number = new Intl.NumberFormat(undefined, { maximumSignificantDigits: 3 });
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'short' });
/** Only the first tick of the axis has room for the time zone. */
const zonedClock = new Intl.DateTimeFormat(undefined, { hour: 'numeric', minute: '2-digit', timeZoneName: 'short' });

/** A time-series chart. The table below it is the legend, and the alternative for screen readers. */
export function Lines({ title, unit, none, data }: LinesProps): JSX.Element {
  const id = useId();
  const frame = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const labels = data.series.map(({ label }) => label).join('\n');
  useEffect(() => {
    const element = frame.current;
    if (element === null || data.series.length === 0) return undefined;
    const sizeNow = (): Size => ({ width: Math.round(element.clientWidth), height });
    const colours = new Colours(element);
    const made = new uPlot(optionsOf(data, sizeNow(), colours), toPlot(data), element);
    plot.current = made;
    const dark = matchMedia('(prefers-color-scheme: dark)');
    const redraw = (): void => {
      colours.forget();
      made.redraw();
    };
    dark.addEventListener('change', redraw);
    const sizes = new ResizeObserver(() => {
      if (made.width !== sizeNow().width) made.setSize(sizeNow());
    });
    sizes.observe(element);
    return () => {
      sizes.disconnect();
      dark.removeEventListener('change', redraw);
      plot.current = null;
      made.destroy();
      // Free the canvas bitmap now. Otherwise it stays in memory until the next garbage collection.
      made.ctx.canvas.width = 0;
    };
  }, [labels]);
  useEffect(() => plot.current?.setData(toPlot(data)), [data]);
  return (
    <section class="card" aria-labelledby={id}>
      <h2 id={id}>
        {title} <span class="hint">{unit}</span>
      </h2>
      <div ref={frame} class="lines" aria-hidden="true" />
      {data.series.length === 0 ? (
        <p>{none}</p>
      ) : (
        <table class="legend">
          <thead>
            <tr>
              <th scope="col">
                <span class="unseen">Series</span>
              </th>
              <th scope="col">now</th>
              <th scope="col">max</th>
            </tr>
          </thead>
          <tbody>
            {data.series.map((line, i) => (
              <tr key={line.label}>
                <th scope="row">
                  <span class={`swatch colour-${i % colourCount}`} /> {line.label}
                </th>
                <td>{latest(line)}</td>
                <td>{highest(line)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {data.omitted > 0 && <p class="hint">The chart omits {data.omitted} series whose peaks are no higher.</p>}
    </section>
  );
}

/** Resolves CSS variables to colours that a canvas accepts. */
class Colours {
  readonly #element: HTMLElement;
  /** Colours are cached, because each lookup recomputes the styles of the whole page. */
  readonly #known = new Map<string, string>();

  constructor(element: HTMLElement) {
    this.#element = element;
  }

  of(variable: string): string {
    const known = this.#known.get(variable);
    if (known !== undefined) return known;
    this.#element.style.color = `var(${variable})`;
    const { color } = getComputedStyle(this.#element);
    this.#known.set(variable, color);
    return color;
  }

  /** Clears the cache when the colour scheme changes. */
  forget(): void {
    this.#known.clear();
  }
}

function latest(line: Series): string {
  const value = latestOf(line);
  return value === null ? 'unknown' : number.format(value);
}

function highest({ values }: Series): string {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? 'unknown' : number.format(Math.max(...known));
}

function toPlot({ times, series }: ChartData): uPlot.AlignedData {
  // Timer drift can leave a single step without a sample, which uPlot bridges if it is undefined. Longer gaps must stay visible.
  const bridged = ({ values }: Series): (number | null | undefined)[] =>
    values.map((value, i) => (value === null && values[i - 1] != null && values[i + 1] != null ? undefined : value));
  return [[...times], ...series.map(bridged)];
}

function optionsOf({ series }: ChartData, size: Size, colours: Colours): uPlot.Options {
  const axis = {
    stroke: () => colours.of('--faint'),
    grid: { stroke: () => colours.of('--line'), width: 1 },
    ticks: { show: false },
    font: '12px system-ui',
  };
  return {
    ...size,
    legend: { show: false },
    cursor: { show: false },
    scales: { y: { range: (_, __, highest) => [0, Math.max(highest * 1.1, 1)] } },
    axes: [
      {
        ...axis,
        size: 28,
        values: (_, ticks) => ticks.map((tick, at) => (at === 0 ? zonedClock : clock).format(tick * 1_000)),
      },
      { ...axis, size: 56, values: (_, ticks) => ticks.map((tick) => number.format(tick)) },
    ],
    series: [
      {},
      ...series.map(({ label }, i) => ({
        label,
        stroke: () => colours.of(`--colour-${i % colourCount}`),
        width: 2,
        // Draw points too, because a value between two gaps has no line segment.
        points: { show: true, size: 2, width: 0, fill: () => colours.of(`--colour-${i % colourCount}`) },
      })),
    ],
  };
}
