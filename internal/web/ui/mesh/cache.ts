// The segments of a shared replay. p2p-media-loader's own cache stops sharing after 256 segments: its
// announcements count each block of 256 IDs in one byte, so a full block makes them unreadable.
import type { SegmentStorage } from "p2p-media-loader-core";

/** How far ahead of the playhead segments may be loaded, in s. */
export const lookahead = 120;

interface Segment {
  stream: string;
  id: number;
  data: ArrayBuffer;
  start: number;
  end: number;
}

export class SegmentCache implements SegmentStorage {
  /** Oldest first. */
  private readonly segments = new Map<string, Segment>();
  private position = 0;
  private changed = (_stream: string): void => undefined;

  /** @param capacity in bytes */
  constructor(private readonly capacity: number) {}

  async initialize(): Promise<void> {}

  onSegmentRequested(): void {}

  onPlaybackUpdated(position: number): void {
    this.position = position;
  }

  setSegmentChangeCallback(callback: (stream: string) => void): void {
    this.changed = callback;
  }

  async storeSegment(
    _swarm: string,
    stream: string,
    id: number,
    data: ArrayBuffer,
    start: number,
    end: number,
  ): Promise<void> {
    let excess = size([...this.segments.values()]) + data.byteLength - this.capacity;
    for (const [key, segment] of this.segments) {
      if (excess <= 0) break;
      if (this.upcoming(segment)) continue;
      this.segments.delete(key);
      excess -= segment.data.byteLength;
    }
    this.segments.set(`${stream} ${id}`, { stream, id, data, start, end });
    this.changed(stream);
  }

  async getSegmentData(_swarm: string, stream: string, id: number): Promise<ArrayBuffer | undefined> {
    return this.segments.get(`${stream} ${id}`)?.data;
  }

  hasSegment(_swarm: string, stream: string, id: number): boolean {
    return this.segments.has(`${stream} ${id}`);
  }

  /** Returns the IDs to announce, which never fill a block. */
  getStoredSegmentIds(_swarm: string, stream: string): number[] {
    return [...this.segments.values()].filter((s) => s.stream === stream && s.id % 256 !== 255).map((s) => s.id);
  }

  /** Counts only what cannot be evicted. The library stops loading ahead when that nears the capacity. */
  getUsage(): { totalCapacity: number; usedCapacity: number } {
    return {
      totalCapacity: this.capacity,
      usedCapacity: size([...this.segments.values()].filter((s) => this.upcoming(s))),
    };
  }

  destroy(): void {
    this.segments.clear();
  }

  /** The library doubles its lookahead at double speed. */
  private upcoming({ start, end }: Segment): boolean {
    return end >= this.position && start <= this.position + 2 * lookahead;
  }
}

function size(segments: Segment[]): number {
  return segments.reduce((sum, { data }) => sum + data.byteLength, 0);
}
