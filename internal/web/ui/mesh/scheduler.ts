// Decides where a peer gets each part and where it forwards it. It has no I/O or clock; times are in ms.
// relay/mesh/scheduler is the Go version and explains the constants. Both must pass the same vectors.
import { Link } from "./link.ts";
import { ackTimeout, Upload } from "./upload.ts";
import type { Bytes, ControlKind, Frame, Part, Position, Reason, Request } from "./wire.ts";
import { encodeFrame, hash, kinds, parseFrame, split, trees } from "./wire.ts";

export const tickInterval = 50;
export const playoutDelay = 2000;

const noticeDelay = 250;
const fetchDelay = 850;
const lastFetchDelay = 1650;
const pullLead = 400;
const pushGrace = 300;
const maxStrikes = 3;
const maxExcusedStrikes = 12;
const retention = 4000;
const connectTimeout = 8000;
const joinTimeout = 4000;
const reportInterval = 2000;
const maxEarly = 16;
const maxWasted = 200;

/** Performs the scheduler's I/O. Its methods must not call the scheduler. */
export interface Host {
  connect(peer: number): void;
  disconnect(peer: number): void;
  send(peer: number, frame: Bytes): void;
  fetch(part: Part): void;
  /** Receives each verified part once. from is 0 for the node. */
  deliver(part: Part, data: Bytes, from: number): void;
  request(request: Request): void;
}

interface PartState extends Part {
  /** Set once verified. */
  data?: Bytes;
  announced: number;
  fetchAt: number;
  fetching?: boolean;
  /** Announced while the peer was joining. It is accepted, but never requested. */
  skipped?: boolean;
  /** The children know that it is late. */
  notified?: boolean;
  /** The parent has reported that it is late. */
  promised?: boolean;
  /** A neighbor has refused a pull. */
  refused?: boolean;
  /** Has not answered a pull yet. */
  pulling?: Link;
  /** Is expected to push the part. */
  parent?: Link;
}

export class Scheduler {
  /** The last part was skipped; see awaitParents. */
  joining = false;
  private isLineShort = false;
  private route: Position[] = [];
  private readonly links = new Map<number, Link>();
  private readonly parts = new Map<number, PartState>();
  private readonly banned = new Map<number, Reason>();
  private readonly upload = new Upload();
  private next = 0;
  private received = 0;
  private reportAt = 0;

  constructor(private readonly host: Host) {}

  get openLinks(): number {
    return [...this.links.values()].filter((link) => link.open).length;
  }

  /** Whether the parts of a tree are taken from the node as soon as they are announced. */
  isRoot(tree: number): boolean {
    return !this.route[tree]?.parent || this.openLinks === 0;
  }

  allowUpload(allow: boolean): void {
    this.upload.allowed = allow;
  }

  /** Skips the parts that are announced before the links to the parents are open, instead of fetching them. */
  awaitParents(): void {
    this.joining = true;
    this.isLineShort = true;
  }

  /** Offers more slots before the uplink has been measured. */
  expectAudio(): void {
    this.upload.expectAudio();
  }

  private hasParents(): boolean {
    return this.route.length > 0 && this.route.every(({ parent }) => !parent || this.links.get(parent)?.open);
  }

  setRoute(now: number, route: Position[]): void {
    this.route = route;
    const neighbors = new Set(
      route.flatMap(({ parent, children = [] }) => (parent ? [parent, ...children] : children)).sort((a, b) => a - b),
    );
    for (const link of this.links.values()) if (!neighbors.has(link.id)) this.remove(link);
    for (const peer of neighbors) {
      const reason = this.banned.get(peer);
      if (reason) this.host.request({ drop: { peer, reason } });
      else if (!this.links.has(peer)) {
        this.links.set(peer, new Link(peer, now));
        this.host.connect(peer);
      }
    }
  }

  announce(now: number, announced: Part): void {
    this.joining &&= now < joinTimeout && !this.hasParents();
    const part: PartState = { ...announced, announced: now, fetchAt: now, skipped: this.joining };
    const { parent } = this.position(part);
    if (!this.isRoot(part.seq % trees)) part.fetchAt += fetchDelay;
    if (this.links.get(parent)?.open && !part.skipped) part.parent = this.links.get(parent);
    if (part.parent?.transfer(part.seq).isLate) this.promise(part);
    this.parts.set(part.seq, part);
    this.next = part.seq + 1;
    for (const link of this.links.values()) this.verify(now, link, part); // a push can overtake its announcement
    this.repair(now, part);
  }

  /** Fetches a missing part from the node now, because playback is about to need it. */
  hurry(seq: number): void {
    const part = this.parts.get(seq);
    if (!part || part.data || part.fetching) return;
    part.fetching = true;
    this.host.fetch(part);
  }

  fetched(now: number, seq: number, data: Bytes): void {
    const part = this.parts.get(seq);
    if (part && !part.data && hash(data) === part.hash) this.accept(now, part, data, 0);
  }

  opened(peer: number): void {
    const link = this.links.get(peer);
    if (link) link.open = true;
  }

  closed(peer: number): void {
    const link = this.links.get(peer);
    if (link) this.drop(link, "unreachable");
  }

  receive(now: number, from: number, message: Bytes): void {
    const link = this.links.get(from);
    if (!link) return;
    link.heardAt = now;
    const frame = parseFrame(message);
    if (!frame) this.drop(link, "malformed");
    else if (!this.handle(now, link, frame) && ++link.wasted > maxWasted) this.drop(link, "flood");
  }

  tick(now: number): void {
    for (const part of this.parts.values()) {
      if (now - part.announced >= retention) {
        for (const link of this.links.values()) link.forget(part.seq);
        this.parts.delete(part.seq);
      } else {
        this.checkParent(now, part);
        this.notify(now, part);
        this.repair(now, part);
      }
    }
    if (now >= this.reportAt) this.report(now);
  }

  private report(now: number): void {
    for (const link of this.links.values()) {
      link.wasted = 0;
      if (!link.open && now - link.created >= connectTimeout) this.drop(link, "unreachable");
      // A child that has fallen silent says nothing about this peer's uplink.
      for (const transfer of link.transfers.values())
        if (link.heardAt - (transfer.sentAt ?? now) > ackTimeout) this.upload.sample(now, transfer);
    }
    const used = this.route.flatMap(({ children = [] }) => children).length;
    this.host.request({ report: { slots: this.upload.adjust(now, used), received: this.received } });
    this.received = 0;
    this.reportAt = now + reportInterval;
  }

  /** Returns whether the frame was useful. Each part allows only a few useful frames. */
  private handle(now: number, link: Link, frame: Frame): boolean {
    const { seq } = frame;
    const part = this.parts.get(seq);
    if (!part && (seq < this.next || seq >= this.next + maxEarly)) return false;
    const transfer = link.transfer(seq);
    switch (frame.kind) {
      case kinds.data:
        if (!link.assemble(frame)) return false;
        if (transfer.complete) this.signal(link, kinds.ack, seq);
        if (part) this.verify(now, link, part);
        return true;
      case kinds.ack:
        return this.upload.sample(now, transfer);
      case kinds.pull:
        if (transfer.answered) return false;
        transfer.answered = true;
        if (part?.data && this.upload.admitPull()) this.send(now, link, seq, part.data);
        else this.signal(link, kinds.miss, seq);
        return true;
      case kinds.miss:
        if (part?.parent === link && !part.promised) {
          this.promise(part);
          return true;
        }
        if (!part && !transfer.isLate) {
          transfer.isLate = true;
          return true;
        }
        if (part?.pulling !== link) return false;
        part.pulling = undefined;
        part.refused = true;
        this.repair(now, part);
        return true;
    }
  }

  /** Records that the parent has reported a part as late. */
  private promise(part: PartState): void {
    part.promised = true;
    part.fetchAt = part.announced + lastFetchDelay;
  }

  /** Sends a miss to the children if a part is late, so that they do not repair it too. */
  private notify(now: number, part: PartState): void {
    if (part.data || part.notified || part.skipped || now < part.announced + noticeDelay) return;
    part.notified = true;
    for (const child of this.position(part).children) {
      const link = this.links.get(child);
      if (link?.open) this.signal(link, kinds.miss, part.seq);
    }
  }

  /** Requests an overdue part from one neighbor at a time, and finally from the node. */
  private repair(now: number, part: PartState): void {
    if (part.data || part.fetching || part.skipped) return;
    if (now >= part.fetchAt) this.hurry(part.seq);
    else if (now >= part.fetchAt - pullLead && !part.pulling?.open) {
      const { children } = this.position(part);
      const link = [...this.links.values()].find(
        (l) => l.open && l !== part.parent && !children.includes(l.id) && !l.transfer(part.seq).asked,
      );
      if (!link) {
        // No neighbor has the part, so the failure is near the root and the subtree is large.
        if (part.refused && !part.promised && !part.parent?.transfer(part.seq).arrived.size) this.hurry(part.seq);
        return;
      }
      part.pulling = link;
      link.transfer(part.seq).asked = true;
      this.signal(link, kinds.pull, part.seq);
    }
  }

  /** Drops a parent that has stopped pushing. */
  private checkParent(now: number, part: PartState): void {
    const link = part.parent;
    if (!link || now < part.fetchAt + pushGrace) return;
    if (!part.data) return; // the parent is to blame only if someone else can supply the part
    part.parent = undefined;
    if (!link.open || link.id !== this.position(part).parent) return;
    const transfer = link.transfer(part.seq);
    const limit = this.isLineShort && part.promised ? maxExcusedStrikes : maxStrikes;
    if (transfer.complete || transfer.sentAt !== undefined) link.strikes = 0;
    else if (++link.strikes >= limit) this.drop(link, "stalled");
  }

  private verify(now: number, link: Link, part: PartState): void {
    const data = link.take(part.seq);
    if (!data) return;
    if (hash(data) !== part.hash) this.drop(link, "corrupt");
    else if (!part.data) this.accept(now, part, data, link.id);
  }

  /** Delivers and forwards a part. The caller has checked its hash. */
  private accept(now: number, part: PartState, data: Bytes, from: number): void {
    part.data = data;
    if (from) this.received += data.length;
    for (const child of this.position(part).children) {
      const link = this.links.get(child);
      if (link?.open && child !== from) this.send(now, link, part.seq, data);
    }
    this.host.deliver(part, data, from);
  }

  private send(now: number, link: Link, seq: number, data: Bytes): void {
    const transfer = link.transfer(seq);
    if (transfer.sentAt !== undefined || !this.upload.allowed) return;
    transfer.sentAt = now;
    for (const frame of split(seq, data)) this.host.send(link.id, frame);
  }

  private signal(link: Link, kind: ControlKind, seq: number): void {
    this.host.send(link.id, encodeFrame({ kind, seq }));
  }

  private drop(link: Link, reason: Reason): void {
    if (reason !== "unreachable" && reason !== "stalled") this.banned.set(link.id, reason);
    this.host.request({ drop: { peer: link.id, reason } });
    this.remove(link);
  }

  private remove(link: Link): void {
    link.open = false;
    this.links.delete(link.id);
    this.host.disconnect(link.id);
  }

  private position(part: Part): Required<Position> {
    return { parent: 0, depth: 0, children: [], ...this.route[part.seq % trees] };
  }
}
