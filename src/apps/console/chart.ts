/** The chart bundle, loaded when a screen first shows a chart. */
import uPlot from 'uplot';

/** One bar per label; null is a day without data. */
export interface Bars {
  readonly labels: readonly string[];
  readonly values: readonly (number | null)[];
  /** The top of the axis if no value is positive. */
  readonly emptyMax: number;
  readonly format: (value: number) => string;
  /** Called with the index of the bar under the pointer. */
  readonly onHover: (index: number | undefined) => void;
}

const HEIGHT = 220;

/** Draws into `element` in the current theme; returns the function that removes the chart. */
export function drawBars(element: HTMLElement, bars: Bars): () => void {
  const { labels, values, emptyMax, format, onHover } = bars;
  // A canvas cannot read design tokens, so the style sheet puts them on the element.
  const { color, accentColor, borderTopColor, fontFamily } = getComputedStyle(element);
  const axis = { stroke: color, font: `12px ${fontFamily}`, ticks: { show: false } };
  const paths = uPlot.paths.bars?.({ size: [0.68, 44], radius: 0.12 });
  const plot = new uPlot(
    {
      width: element.clientWidth,
      height: HEIGHT,
      legend: { show: false },
      cursor: { y: false, points: { show: false }, drag: { x: false, y: false } },
      hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? undefined)] },
      scales: {
        x: { time: false, range: [-0.5, labels.length - 0.5] },
        y: { range: (_plot, low, high) => [Math.min(low, 0), high > 0 ? high * 1.1 : emptyMax] },
      },
      axes: [
        {
          ...axis,
          size: 28,
          space: 64,
          incrs: [1, 2, 3, 5, 7, 14, 30],
          grid: { show: false },
          values: (_plot, at) => at.map((index) => labels[index] ?? ''),
        },
        {
          ...axis,
          size: 64,
          space: 44,
          grid: { stroke: borderTopColor, width: 1 },
          values: (_plot, at) => at.map(format),
        },
      ],
      series: [
        {},
        { fill: accentColor, width: 0, points: { show: false }, ...(paths && { paths }) },
      ],
    },
    [labels.map((_label, index) => index), [...values]],
    element,
  );
  const observer = new ResizeObserver(() => {
    plot.setSize({ width: element.clientWidth, height: HEIGHT });
  });
  observer.observe(element);
  return () => {
    observer.disconnect();
    plot.destroy();
  };
}
