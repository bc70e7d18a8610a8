// The geometry of the drawing's links, in px from the top left corner of the drawing.

export interface Box {
  /** The center. */
  x: number;
  top: number;
  bottom: number;
}

export interface Route {
  /** SVG path data. */
  line: string;
  arrow: string;
  label: { x: number; y: number };
}

/** Each link between two servers has its own lane above them. */
export const laneHeight = 25;
/** The height in which a link moves sideways to its server. */
export const bendHeight = 50;
const cornerRadius = 9;

function arrowAt(x: number, y: number, direction: "up" | "down" = "down"): string {
  return `M${x} ${y} l-5 ${direction === "down" ? -8 : 8} h10 Z`;
}

/** Routes a link from a box to one below it. */
export function descend(from: Box, to: Box): Route {
  const middle = from.bottom + bendHeight / 2;
  const bend = `C${from.x} ${middle + 10} ${to.x} ${middle - 10} ${to.x} ${from.bottom + bendHeight}`;
  return {
    line: `M${from.x} ${from.bottom} ${bend} V${to.top - 6}`,
    arrow: arrowAt(to.x, to.top),
    label: { x: (from.x + to.x) / 2, y: middle },
  };
}

/** Returns a line that leaves the height y, runs sideways at y + rise, and returns. */
function bracket(start: number, end: number, y: number, rise: number): string {
  const dx = Math.sign(end - start) * cornerRadius;
  const dy = Math.sign(rise) * cornerRadius;
  const outward = `M${start} ${y} v${rise - dy} q0 ${dy} ${dx} ${dy}`;
  return `${outward} H${end - dx} q${dx} 0 ${dx} ${-dy} V${y + dy / 2}`;
}

/** Routes a link between two servers. It avoids their centers, where a source's link arrives. */
export function bridge(from: Box, to: Box, lane: number): Route {
  const direction = Math.sign(to.x - from.x);
  const start = from.x + direction * Math.max(10, 22 - 11 * lane);
  const end = to.x + direction * 14;
  const rise = -laneHeight * (lane + 1);
  return {
    line: bracket(start, end, from.top, rise),
    arrow: arrowAt(end, to.top),
    label: { x: (start + end) / 2, y: from.top + rise },
  };
}

/** Routes a link from a box back to itself. */
export function loop({ x, bottom }: Box): Route {
  const halfWidth = 100;
  const drop = 22;
  return {
    line: bracket(x - halfWidth, x + halfWidth, bottom, drop),
    arrow: arrowAt(x + halfWidth, bottom, "up"),
    label: { x, y: bottom + drop },
  };
}
