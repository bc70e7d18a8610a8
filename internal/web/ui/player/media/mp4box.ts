// Reads and joins MP4 boxes (ISO/IEC 14496-12).

export type Bytes = Uint8Array<ArrayBuffer>;

export const view = (box: Uint8Array) => new DataView(box.buffer, box.byteOffset, box.length);
export const nameOf = (box: Uint8Array) => String.fromCharCode(...box.subarray(4, 8));

/** Returns the boxes that start at an offset, with their headers. */
export function boxes(data: Uint8Array, at = 8): Uint8Array[] {
  const all = [];
  while (at + 8 <= data.length) {
    const size = view(data).getUint32(at);
    if (size < 8 || at + size > data.length) throw new Error("invalid MP4 box");
    all.push(data.subarray(at, at + size));
    at += size;
  }
  return all;
}

export function find(parent: Uint8Array, ...path: string[]): Uint8Array {
  return path.reduce((box, name) => {
    const child = boxes(box).find((b) => nameOf(b) === name);
    if (!child) throw new Error(`missing MP4 box ${name}`);
    return child;
  }, parent);
}

/** Reads the field after the two dates of tkhd or mdhd. */
export const afterDates = (box: Uint8Array) => view(box).getUint32(box[8] ? 28 : 20);

export function concat(pieces: Uint8Array[]): Bytes {
  const all = new Uint8Array(pieces.reduce((size, piece) => size + piece.length, 0));
  let offset = 0;
  for (const piece of pieces) {
    all.set(piece, offset);
    offset += piece.length;
  }
  return all;
}
