// One membership of a swarm: connects the scheduler to the node's WebSocket, to data channels and to HTTP.
import { Arrivals } from "./arrivals.ts";
import { Channel } from "./channel.ts";
import { Fetcher } from "./fetcher.ts";
import type { Pace } from "./pace.ts";
import { Playlist } from "./playlist.ts";
import { Push } from "./push.ts";
import { PartQueue } from "./queue.ts";
import { type Host, Scheduler, tickInterval } from "./scheduler.ts";
import { mayUpload, type Traffic } from "./sharing.ts";
import { type Entry, PartStore } from "./store.ts";
import { type Bytes, type Part, type Request, subprotocol, type Update, type Welcome } from "./wire.ts";

/** A longer time between two events means that the page was not running. In ms. */
const maxClockStep = 300;

export class Session implements Host {
  readonly arrivals = new Arrivals();
  readonly playlist = new Playlist();
  readonly parts = new PartStore((entry) => this.downloaded(entry));
  /** Stays empty if the node sends a playlist. */
  readonly queue = new PartQueue(this.parts);
  readonly scheduler = new Scheduler(this);
  closed = false;
  private clock = 0;
  private clockReadAt = performance.now();
  private readonly channels = new Map<number, Channel>();
  private readonly push = new Push();
  /** Replaces push and HTTP if the node's line is short. */
  private fetcher: Fetcher | undefined;
  private readonly socket: WebSocket;
  private readonly timer = setInterval(() => this.tick(), tickInterval);
  private welcome: Welcome = { id: 0 };

  constructor(
    url: string,
    private readonly pace: Pace,
    private readonly traffic: Traffic,
    private readonly sparesNode: boolean,
    private readonly changed: () => void,
  ) {
    this.socket = new WebSocket(url, subprotocol);
    this.socket.binaryType = "arraybuffer";
    this.socket.onmessage = ({ data }) =>
      typeof data === "string" ? this.update(JSON.parse(data)) : (this.fetcher ?? this.push).receive(data);
    this.socket.onclose = () => this.close();
  }

  /**
   * Returns the time for which the page has been running, in ms. On the wall clock, an overloaded
   * page would time out peers whose messages are already waiting in its queue.
   */
  now(): number {
    const wall = performance.now();
    this.clock += Math.min(wall - this.clockReadAt, maxClockStep);
    this.clockReadAt = wall;
    return this.clock;
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    clearInterval(this.timer);
    this.socket.close();
    this.parts.abortDownloads();
    this.scheduler.setRoute(this.now(), []);
    this.traffic.peers = 0;
    this.changed();
  }

  connect(peer: number): void {
    try {
      const channel = new Channel(this.welcome.id > peer, this.welcome.stun, {
        described: (sdp) => this.request({ signal: { peer, sdp } }),
        opened: () => this.scheduler.opened(peer),
        received: (message) => this.scheduler.receive(this.now(), peer, message),
        failed: () => this.scheduler.closed(peer),
      });
      this.channels.set(peer, channel);
    } catch {
      // The browser refuses peer connections. The scheduler times the link out.
    }
  }

  disconnect(peer: number): void {
    this.channels.get(peer)?.close();
    this.channels.delete(peer);
  }

  send(peer: number, frame: Bytes): void {
    this.traffic.uploaded += frame.length;
    this.channels.get(peer)?.send(frame);
  }

  fetch(part: Part): void {
    const entry = this.parts.entry(part.name);
    entry.expected = false;
    if (!this.pace.lagging) void this.parts.download(entry); // otherwise only if the player asks
  }

  deliver(part: Part, data: Bytes, from: number): void {
    const entry = this.parts.entry(part.name);
    entry.data = data;
    entry.fromPeer = from !== 0 && !entry.download;
    if (from !== 0) this.fetcher?.cancel(part.seq);
    this.arrivals.add(this.now(), data.length);
    this.changed();
  }

  request(request: Request): void {
    if (this.socket.readyState === WebSocket.OPEN) this.socket.send(JSON.stringify(request));
  }

  private downloaded({ seq, data }: Entry): void {
    if (data && seq !== undefined) this.scheduler.fetched(this.now(), seq, data);
    this.changed();
  }

  private welcomed(welcome: Welcome): void {
    this.welcome = welcome;
    this.queue.init = welcome.init;
    if (!this.sparesNode || !welcome.fetch || this.fetcher) return;
    const fetcher = new Fetcher((request) => this.request(request));
    this.fetcher = fetcher;
    this.parts.fetch = (seq) => fetcher.fetch(seq);
  }

  private update({ welcome, route, parts = [], playlist, signal }: Update): void {
    const now = this.now();
    if (welcome) this.welcomed(welcome);
    if (route) this.scheduler.setRoute(now, route);
    if (signal) this.channels.get(signal.peer)?.accept(signal.sdp);
    for (const part of parts) {
      const entry = Object.assign(this.parts.entry(part.name), { seq: part.seq, expected: true });
      const pushed = this.push.take(now, part);
      if (pushed) Object.assign(entry, { data: pushed, download: "ended" });
      this.pace.announced();
      this.queue.add(performance.now() / 1000, part);
      this.fetcher?.announced(now, part.seq);
      this.scheduler.announce(now, part);
      if (this.scheduler.joining) entry.expected = false;
      this.downloaded(entry); // the player may have been first
    }
    const last = this.welcome.push && !this.sparesNode ? parts.at(-1) : undefined;
    const push =
      last && this.push.request(now, last.seq + 1, (tree) => !this.pace.lagging && this.scheduler.isRoot(tree));
    if (push) this.request({ push });
    if (playlist) this.playlist.update(now, playlist);
    this.tick(); // timers are throttled in background tabs, but messages are not
  }

  private tick(): void {
    this.scheduler.allowUpload(mayUpload() && !this.pace.lagging);
    if (this.welcome.id) this.scheduler.tick(this.now());
    this.fetcher?.expire(this.now());
    this.traffic.peers = this.scheduler.openLinks;
    this.changed();
  }
}
