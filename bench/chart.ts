// Draws the benchmark charts as self-contained SVG files.

interface Axis {
  title: string;
  unit: string;
  ticks: readonly number[];
  /** Maps a value to its position on the axis, from 0 to 1. */
  position(value: number): number;
}

interface Point {
  x: number;
  y: number;
}

interface Chart {
  title: string;
  x: Axis;
  y: Axis;
  /** A series with a label is drawn as a line, and one without as dots. */
  series: readonly { label?: string; points: readonly Point[] }[];
}

const SIZE = { width: 760, height: 360 };
const PLOT = { left: 80, right: 730, top: 55, bottom: 300 };
const COLORS = { series: ['#0b62c4', '#b5470b'], text: '#1f2328', grid: '#d8dde3', background: '#ffffff' };
const MAX_INTERVALS = 8;

/** Returns an axis from 0 to the first round value above `max`. */
export function linearAxis(title: string, unit: string, max: number): Axis {
  const magnitude = 10 ** Math.floor(Math.log10(max / MAX_INTERVALS));
  const step = magnitude * ([1, 2, 5].find((factor) => factor * magnitude * MAX_INTERVALS >= max) ?? 10);
  const intervals = Math.ceil(max / step);
  const ticks = Array.from({ length: intervals + 1 }, (_, index) => Number((index * step).toPrecision(3)));
  return { title, unit, ticks, position: (value) => value / (intervals * step) };
}

export function drawChart({ title, x, y, series }: Chart): string {
  const toX = (value: number) => Math.round(PLOT.left + x.position(value) * (PLOT.right - PLOT.left));
  const toY = (value: number) => Math.round(PLOT.bottom - y.position(value) * (PLOT.bottom - PLOT.top));
  const grid = y.ticks.map((tick) => `M${PLOT.left} ${toY(tick)}H${PLOT.right}`).join('');
  const marks = series.map(({ label, points }, index) =>
    drawSeries(
      points.map((point) => ({ x: toX(point.x), y: toY(point.y) })),
      label,
      COLORS.series[index] ?? COLORS.text,
    ),
  );
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${SIZE.width} ${SIZE.height}" width="${SIZE.width}" height="${SIZE.height}" role="img" font-family="sans-serif" font-size="13" fill="${COLORS.text}">`,
    `<title>${escapeXml(title)}</title>`,
    `<rect width="100%" height="100%" rx="6" fill="${COLORS.background}"/>`,
    drawText(title, { x: 16, y: 28 }, 'font-size="15" font-weight="bold"'),
    `<path d="${grid}" stroke="${COLORS.grid}"/>`,
    ...x.ticks.map((tick) => drawText(`${tick} ${x.unit}`, { x: toX(tick), y: PLOT.bottom + 20 }, CENTER)),
    ...y.ticks.map((tick) => drawText(`${tick} ${y.unit}`, { x: PLOT.left - 10, y: toY(tick) + 4 }, RIGHT)),
    drawText(x.title, { x: (PLOT.left + PLOT.right) / 2, y: PLOT.bottom + 45 }, CENTER),
    drawText(y.title, { x: -(PLOT.top + PLOT.bottom) / 2, y: 24 }, `${CENTER} transform="rotate(-90)"`),
    ...marks,
    '</svg>\n',
  ].join('\n');
}

const CENTER = 'text-anchor="middle"';
const RIGHT = 'text-anchor="end"';

function drawSeries(points: readonly Point[], label: string | undefined, color: string): string {
  const stroke = (path: string, width: number) =>
    `<path d="${path}" fill="none" stroke="${color}" stroke-width="${width}" stroke-linecap="round"/>`;
  // A line without length is drawn as its round cap, which needs far less text than a circle.
  const dots = [...new Set(points.map(({ x, y }) => `M${x} ${y}h0`))].join('');
  const last = points.at(-1);
  if (label === undefined || last === undefined) return stroke(dots, 3);
  return [
    stroke(`M${points.map(({ x, y }) => `${x} ${y}`).join('L')}`, 2),
    stroke(dots, 8),
    drawText(label, { x: last.x - 8, y: last.y - 10 }, `${RIGHT} fill="${color}" font-weight="bold"`),
  ].join('\n');
}

function drawText(text: string, { x, y }: Point, attributes: string): string {
  return `<text x="${x}" y="${y}" ${attributes}>${escapeXml(text)}</text>`;
}

const escapeXml = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
