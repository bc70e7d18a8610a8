// The parts of a timeline as the owner wants them, which are called pieces until they are applied. Pure.
import { overlaps, type Period } from "./periods.ts";

export interface Piece extends Period {
  /** The ID of its talk or break, or "". */
  talk: string;
}

/** Times that are this close, in ms, differ only by rounding. */
const sameMoment = 20;

export const isSame = (a: Piece, b: Piece) => a.start === b.start && a.end === b.end && a.talk === b.talk;

/** Returns the pieces that differ from the stored parts. */
export function changesOf(pieces: Piece[], stored: Piece[]): Piece[] {
  return pieces.filter((piece) => !stored.some((part) => isSame(part, piece)));
}

/** Lays changes over the stored parts. What they leave of a part remains as a piece without a talk. */
export function overlay(stored: Piece[], changes: Piece[]): Piece[] {
  const rests = stored.flatMap((part) => {
    const covering = changes.filter((change) => overlaps(change, part));
    if (covering.length === 0) return [part];
    const starts = [part.start, ...covering.map((change) => change.end)];
    return starts
      .map((start, i) => ({ start, end: covering[i]?.start ?? part.end, talk: "" }))
      .filter((rest) => rest.start < rest.end);
  });
  return [...rests, ...changes].sort((a, b) => a.start - b.start);
}

/**
 * A half that is like one of the former parts gets its talk, so that a split undoes a join. Otherwise the
 * earlier half keeps the talk.
 */
export function split(pieces: Piece[], index: number, time: number, former: Piece[] = []): Piece[] {
  const named = (half: Piece): Piece => ({ ...half, talk: (former.find((part) => isLike(part, half)) ?? half).talk });
  return pieces.flatMap((piece, i) =>
    i === index ? [named({ ...piece, end: time }), named({ start: time, end: piece.end, talk: "" })] : [piece],
  );
}

/** Reports whether both ends are within a tenth of the first period's length. */
const isLike = (a: Period, b: Period) =>
  Math.max(Math.abs(a.start - b.start), Math.abs(a.end - b.end)) <= (a.end - a.start) / 10;

/** Joins a piece to the previous one. */
export function join(pieces: Piece[], index: number, talk: string): Piece[] {
  const end = pieces[index]?.end ?? 0;
  return pieces.map((piece, i) => (i === index - 1 ? { ...piece, end, talk } : piece)).filter((_, i) => i !== index);
}

/** Moves the cut at the start of a piece. */
export function moveCut(pieces: Piece[], index: number, time: number): Piece[] {
  return pieces.map((piece, i) => {
    if (i === index - 1) return { ...piece, end: time };
    return i === index ? { ...piece, start: time } : piece;
  });
}

export function setTalk(pieces: Piece[], index: number, talk: string): Piece[] {
  return pieces.map((piece, i) => (i === index ? { ...piece, talk } : piece));
}

/**
 * Returns the point that is closest to a target, among those beyond `from` in its direction. A
 * small step therefore never stays where it is, and jumps over a gap.
 */
export function pointToward(points: number[], from: number, target: number): number | undefined {
  const beyond = points.filter((point) => (point - from) * Math.sign(target - from) > sameMoment);
  return closestPoint(beyond, target);
}

export function closestPoint(points: number[], target: number): number | undefined {
  let best = points[0];
  for (const point of points) {
    if (best === undefined || Math.abs(point - target) < Math.abs(best - target)) best = point;
  }
  return best;
}
