// One membership of a swarm: connects the scheduler to the node's WebSocket, to data channels and to HTTP.
import { Channel } from "./channel.ts";
import { Playlist } from "./playlist.ts";
import { type Host, Scheduler, tickInterval } from "./scheduler.ts";
import { mayUpload, type Traffic } from "./sharing.ts";
import { type Bytes, type Part, type Request, subprotocol, type Update, type Welcome } from "./wire.ts";

/** Parts kept for the player, which may be a few seconds behind. */
const keptParts = 50;
const fetchTimeout = 2500; // ms

export interface Entry {
  seq: number;
  data?: Bytes;
  fromPeer?: boolean;
  /** The download from the node has ended. Without data, it has failed. */
  fetched?: boolean;
}

export class Session implements Host {
  readonly playlist = new Playlist();
  /** By name. */
  readonly parts = new Map<string, Entry>();
  readonly scheduler = new Scheduler(this);
  closed = false;
  private readonly channels = new Map<number, Channel>();
  private readonly socket: WebSocket;
  private readonly timer = setInterval(() => this.tick(), tickInterval);
  private welcome: Welcome = { id: 0 };

  constructor(
    url: string,
    /** The URL that part names are relative to. Content steering may change it. */
    public base: string,
    private readonly traffic: Traffic,
    private readonly changed: () => void,
  ) {
    this.socket = new WebSocket(url, subprotocol);
    this.socket.onmessage = ({ data }) => this.update(JSON.parse(data));
    this.socket.onclose = () => this.close();
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    clearInterval(this.timer);
    this.socket.close();
    this.scheduler.setRoute(performance.now(), []);
    this.traffic.peers = 0;
    this.changed();
  }

  connect(peer: number): void {
    try {
      const channel = new Channel(this.welcome.id > peer, this.welcome.stun, {
        described: (sdp) => this.request({ signal: { peer, sdp } }),
        opened: () => this.scheduler.opened(peer),
        received: (message) => this.scheduler.receive(performance.now(), peer, message),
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
    void this.download(part)
      .catch(() => undefined) // the player then loads the part itself, and handles the error
      .then(() => this.record(part, { fetched: true }));
  }

  deliver(part: Part, data: Bytes, from: number): void {
    this.record(part, { data, fromPeer: from !== 0 });
  }

  request(request: Request): void {
    if (this.socket.readyState === WebSocket.OPEN) this.socket.send(JSON.stringify(request));
  }

  private async download(part: Part): Promise<void> {
    const response = await fetch(new URL(part.name, this.base), { signal: AbortSignal.timeout(fetchTimeout) });
    const data = new Uint8Array(await response.arrayBuffer());
    this.scheduler.fetched(performance.now(), part.seq, data);
  }

  private record(part: Part, change: Partial<Entry>): void {
    Object.assign(this.parts.get(part.name) ?? {}, change);
    this.changed();
  }

  private update({ welcome, route, parts = [], playlist, signal }: Update): void {
    const now = performance.now();
    if (welcome) this.welcome = welcome;
    if (route) this.scheduler.setRoute(now, route);
    if (signal) this.channels.get(signal.peer)?.accept(signal.sdp);
    for (const part of parts) {
      this.parts.set(part.name, { seq: part.seq });
      this.scheduler.announce(now, part);
    }
    for (const name of [...this.parts.keys()].slice(0, -keptParts)) this.parts.delete(name);
    if (playlist) this.playlist.update(now, playlist);
    this.tick(); // timers are throttled in background tabs, but messages are not
  }

  private tick(): void {
    this.scheduler.allowUpload(mayUpload());
    if (this.welcome.id) this.scheduler.tick(performance.now());
    this.traffic.peers = this.scheduler.openLinks;
    this.changed();
  }
}
