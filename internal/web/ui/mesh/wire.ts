// The messages of the viewer mesh. See docs/design/mesh.md, and relay/mesh/wire for the Go version.
import { sha256 } from "@noble/hashes/sha2.js";

export const subprotocol = "shoal-mesh-1";
export const trees = 3;
export const maxSlots = 4 * trees;
export const maxPartSize = 2 << 20;
export const fragmentSize = 16000;

const headerSize = 5;
const dataHeaderSize = 10;

export type Bytes = Uint8Array<ArrayBuffer>;

export interface Part {
  seq: number;
  name: string;
  hash: string;
  /** Without a playlist, it is set if it changes with this part. */
  init?: Init;
}

/** Describes how to play parts without a playlist. */
export interface Init {
  codecs: string;
  /** The init segment, in base64. */
  data: string;
  /** In ms. */
  partTarget: number;
}

/** A place in one tree. A root has no parent. */
export interface Position {
  parent?: number;
  depth?: number;
  children?: number[];
}

export interface Signal {
  peer: number;
  sdp: string;
}

/** New lines, and ranges of lines to copy from the previous playlist. */
export type Patch = (string | [start: number, end: number])[];

export interface Welcome {
  id: number;
  stun?: string;
  /** The node accepts a PushRequest. */
  push?: boolean;
  /** The node accepts a request to fetch a part. */
  fetch?: boolean;
  /** Without a playlist, it applies to the next parts. */
  init?: Init;
}

/** Asks for the parts of some trees, up to but not including the seq until. */
export interface PushRequest {
  trees: boolean[];
  until: number;
}

export interface Update {
  welcome?: Welcome;
  parts?: Part[];
  playlist?: Patch;
  route?: Position[];
  signal?: Signal;
}

export type Reason = "unreachable" | "stalled" | "corrupt" | "malformed" | "flood";

export type Request =
  | { report: { slots: number; received: number } }
  | { drop: { peer: number; reason: Reason } }
  | { signal: Signal }
  | { push: PushRequest }
  | { fetch: { seq: number; cancel?: true } };

export const kinds = { data: 1, ack: 2, pull: 3, miss: 4 } as const;
export type ControlKind = (typeof kinds)["ack" | "pull" | "miss"];

export interface DataFrame {
  kind: typeof kinds.data;
  seq: number;
  size: number;
  index: number;
  payload: Bytes;
}

export type Frame = DataFrame | { kind: ControlKind; seq: number };

/** Uses a library because plain-HTTP origins have no crypto.subtle. */
export function hash(data: Bytes): string {
  return btoa(String.fromCharCode(...sha256(data).subarray(0, 18)));
}

export function applyPatch(lines: string[], patch: Patch): string[] {
  return patch.flatMap((edit) => (typeof edit === "string" ? edit : lines.slice(...edit)));
}

export function fragments(size: number): number {
  return Math.ceil(size / fragmentSize);
}

/** Encodes a part as data frames. */
export function split(seq: number, data: Bytes): Bytes[] {
  return Array.from({ length: fragments(data.length) }, (_, index) => {
    const payload = data.subarray(index * fragmentSize, (index + 1) * fragmentSize);
    return encodeFrame({ kind: kinds.data, seq, size: data.length, index, payload });
  });
}

export function encodeFrame(frame: Frame): Bytes {
  const bytes = new Uint8Array(frame.kind === kinds.data ? dataHeaderSize + frame.payload.length : headerSize);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, frame.kind);
  view.setUint32(1, frame.seq);
  if (frame.kind === kinds.data) {
    view.setUint32(headerSize, frame.size);
    view.setUint8(dataHeaderSize - 1, frame.index);
    bytes.set(frame.payload, dataHeaderSize);
  }
  return bytes;
}

/** Returns undefined if the frame is malformed. */
export function parseFrame(bytes: Bytes): Frame | undefined {
  if (bytes.length < headerSize) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const [kind, seq] = [view.getUint8(0), view.getUint32(1)];
  if ((kind === kinds.ack || kind === kinds.pull || kind === kinds.miss) && bytes.length === headerSize)
    return { kind, seq };
  if (kind !== kinds.data || bytes.length <= dataHeaderSize) return undefined;
  const [size, index, payload] = [
    view.getUint32(headerSize),
    view.getUint8(dataHeaderSize - 1),
    bytes.subarray(dataHeaderSize),
  ];
  if (size > maxPartSize || payload.length !== Math.min(fragmentSize, size - index * fragmentSize)) return undefined;
  return { kind, seq, size, index, payload };
}
