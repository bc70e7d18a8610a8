// Route connects a Feed to the server, and moves it between WebSocket and WebTransport without a break.
import { loadFinding, saveFinding } from "../player/transports/link.ts";
import { chooseWay, type Link, type Way } from "./choice.ts";
import { connect, type Endpoint, sleep } from "./connect.ts";
import { Feed } from "./feed.ts";
import { Subscriber } from "./subscriber.ts";

/** In ms. A firewall drops UDP silently. */
const udpTimeout = 800;
const moveTimeout = 3000;
/** Both sessions deliver for this long, while the new one's congestion window opens. In ms. */
const overlap = 400;

interface Connection {
  subscriber: Subscriber;
  ended: Promise<unknown>;
  stop: AbortController;
}

export interface RouteListener {
  /** Bytes have arrived. media is false for the reply to a ping. */
  received(media: boolean): void;
  closed(): void;
}

export class Route {
  readonly feed = new Feed();
  /** The owner keeps the measurements current, and then calls check. */
  readonly link: Link;
  /** Whether the buffer allows for the long batches of a crowded server. */
  batched = true;
  private current: Connection | undefined;
  private moving = false;

  /**
   * @param pinned starts on WebTransport, and never moves
   * @param signal closes all sessions
   */
  constructor(
    private readonly endpoint: Endpoint,
    private readonly pinned: boolean,
    private readonly signal: AbortSignal,
    private readonly listener: RouteListener,
  ) {
    const [untried, congested] = [!!endpoint.webTransportUrl, !!loadFinding("congested")];
    this.link = { way: "websocket", untried, congested, observed: 0, roundTrip: 0, late: 0, silence: 0 };
  }

  /** WebSocket comes first, because it works on any link and the page may have opened it already. */
  async open(): Promise<void> {
    const ways: Way[] = this.pinned ? ["webtransport", "websocket"] : ["websocket", "webtransport"];
    for (const way of ways) {
      const stop = new AbortController();
      const connecting = this.connect(way, stop).catch(() => undefined);
      const connection = await (way === "websocket" ? connecting : Promise.race([connecting, sleep(udpTimeout)]));
      if (connection) {
        this.feed.add(connection.subscriber);
        return this.use(connection, way);
      }
      stop.abort();
    }
    throw new Error("cannot connect");
  }

  /** Resolves when the server has replied, or the session has ended. */
  async ping(): Promise<void> {
    const time = await this.current?.subscriber.ping().catch(() => undefined);
    if (time) this.link.roundTrip = Math.min(this.link.roundTrip || time, time);
  }

  check(): void {
    const way = chooseWay(this.link);
    if (way !== this.link.way && !this.pinned && !this.moving) void this.move(way);
  }

  private async move(way: Way): Promise<void> {
    const [previous, stop] = [this.current, new AbortController()];
    this.moving = true;
    this.link.untried = false;
    // A refused attempt also waits for the timeout, which spaces out the next one.
    const connection = await new Promise<Connection | undefined>((resolve) => {
      setTimeout(resolve, moveTimeout);
      this.connect(way, stop).then(
        (next) => this.feed.add(next.subscriber, () => resolve(next)),
        () => undefined,
      );
    });
    if (connection) {
      console.info("player: moved to", way, JSON.stringify(this.link));
      this.use(connection, way);
      await sleep(overlap);
      previous?.stop.abort();
    } else stop.abort();
    this.moving = false;
  }

  private use(connection: Connection, way: Way): void {
    this.current = connection;
    Object.assign(this.link, { way, late: 0, silence: 0 });
    void connection.ended.then(() => this.current === connection && this.listener.closed());
  }

  private async connect(way: Way, stop: AbortController): Promise<Connection> {
    this.signal.throwIfAborted();
    this.signal.addEventListener("abort", () => stop.abort(), { signal: stop.signal });
    const options = { jitter: this.batched, resume: !!this.current, advice: way === "webtransport" && !this.pinned };
    const session = await connect(way, this.endpoint, options, stop.signal);
    const subscriber = new Subscriber(session, this.listener.received);
    stop.signal.addEventListener("abort", () => this.feed.remove(subscriber));
    // compat: WebTransport.closed is also provided by @moq/qmux
    const ended = Promise.race([subscriber.run(() => this.onAdvice()), session.closed]).catch(() => undefined);
    return { subscriber, ended, stop };
  }

  private onAdvice(): void {
    saveFinding("congested", 1);
    this.link.congested = true;
    this.check();
  }
}
