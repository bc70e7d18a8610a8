// Route connects a Feed to the server, and can move it from WebTransport to WebSocket without a break.
import { responseTime } from "../early.ts";
import { type Connection, connect, type Endpoint, sleep, type Way } from "./connect.ts";
import { Feed } from "./feed.ts";
import type { StateChannel } from "./state.ts";

/** In ms. A firewall drops UDP silently. */
const udpTimeout = 800;
const moveTimeout = 3000;
/** Both sessions deliver for this long, while the new one's congestion window opens. In ms. */
const overlap = 400;

export interface RouteListener {
  /** Bytes have arrived. media is false for the stream's state and for the reply to a ping. */
  received(media: boolean): void;
  closed(): void;
}

export class Route {
  readonly feed = new Feed();
  way: Way;
  /** The shortest so far, in s; 0 until it is known. */
  roundTrip = 0;
  /** The server has advised a move to WebSocket. */
  advised = false;
  /** The server began with a backlog before it was asked. */
  preloaded = false;
  /** Whether the buffer allows for the long batches of a crowded server. */
  batched = true;
  private current: Connection | undefined;
  private moving = false;

  /**
   * @param endpoint is reached over WebTransport if it has a URL for that
   * @param signal closes all sessions
   * @param state shares the current session
   */
  constructor(
    private readonly endpoint: Endpoint,
    private readonly signal: AbortSignal,
    private readonly listener: RouteListener,
    private readonly state?: StateChannel,
  ) {
    this.way = endpoint.webTransportUrl ? "webtransport" : "websocket";
  }

  async open(): Promise<void> {
    this.signal.throwIfAborted();
    const waiting = this.way === "websocket" ? this.state?.take(this.endpoint.url) : undefined;
    const connecting = this.connect(this.way, waiting?.stop ?? new AbortController(), waiting);
    const connection = await (this.way === "websocket" ? connecting : Promise.race([connecting, sleep(udpTimeout)]));
    if (!connection) throw new Error("cannot connect");
    this.preloaded = connection.subscriber.preloaded;
    // The reply to the first ping has to wait behind preloaded media.
    if (this.preloaded) this.roundTrip = (responseTime() ?? 0) / 1000;
    this.feed.add(connection.subscriber);
    this.use(connection);
  }

  /** Resolves when the server has replied, or the session has ended. */
  async ping(): Promise<void> {
    const time = await this.current?.subscriber.ping().catch(() => undefined);
    if (time) this.roundTrip = Math.min(this.roundTrip || time, time);
  }

  /** Does nothing during another attempt. If it fails, the current session continues. */
  async moveToWebSocket(): Promise<void> {
    if (this.moving) return;
    this.moving = true;
    const previous = this.current;
    const stop = new AbortController();
    // A refused attempt also waits for the timeout, which spaces out the next one.
    const connection = await new Promise<Connection | undefined>((resolve) => {
      setTimeout(resolve, moveTimeout);
      this.connect("websocket", stop).then(
        (next) => this.feed.add(next.subscriber, () => resolve(next)),
        () => undefined,
      );
    });
    if (connection) {
      console.info("player: moved to websocket", this.advised ? "on the server's advice" : "");
      this.way = "websocket";
      this.use(connection);
      await sleep(overlap);
      previous?.stop.abort();
    } else stop.abort();
    this.moving = false;
  }

  private use(connection: Connection): void {
    this.current = connection;
    if (!connection.stop.signal.aborted) this.state?.use(connection);
    void connection.ended.then(() => this.current === connection && this.listener.closed());
  }

  private async connect(way: Way, stop: AbortController, waiting?: Connection): Promise<Connection> {
    this.signal.throwIfAborted();
    this.signal.addEventListener("abort", () => stop.abort(), { signal: stop.signal });
    const options = { jitter: this.batched, resume: !!this.current, advice: way === "webtransport" };
    const connection = waiting ?? (await connect(way, this.endpoint, options, stop));
    connection.subscriber.listener = { received: this.listener.received, advised: () => this.onAdvice() };
    stop.signal.addEventListener("abort", () => this.feed.remove(connection.subscriber));
    return connection;
  }

  private onAdvice(): void {
    this.advised = true;
  }
}
