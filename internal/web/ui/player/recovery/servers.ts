// Servers decides which node of a cluster the player uses for media and API requests. It starts
// on the node that the cluster assigns, and moves when that node stops responding.
import { Failure } from "../../api/call.ts";
import { getLive, type Live } from "../../api/lives.ts";
import { chooseServer, getServers, type ServerList } from "../../api/servers.ts";

// All times are in ms.
/** Silence for this long is a reason to call check. */
export const silenceTimeout = 500;
/** How long playback waits for nodes that may be unreachable from here. */
const discoveryTimeout = 500;
/** How long the current node may take before others are probed too. */
const headStart = 250;
/** The current node keeps the viewer if it replies at most this long after another. */
const minGrace = 100;
/** Spreads the viewers of a failed node, who would otherwise all pick the fastest. */
const stagger = 60;
export const probeTimeout = 1500;
/** TCP repeats a lost connection attempt only after a second, so a silent node is probed again this soon. */
const secondProbe = 500;
const checkInterval = 1000;
/** Short, so that no time is lost between a test that timed out and the next. */
const watchdogInterval = 100;
const rebalanceInterval = 25_000;
/** After this many checks without any reply, open connections are presumed dead. A lone node needs only one. */
const outageChecks = 2;
/** How long the spare connection is used. The usual one has recovered or been closed by then. */
const spareDuration = 30_000;

const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

interface Reply {
  origin: string;
  node: string;
  full: boolean;
  /** What the request was sent with, if that was not the current choice. */
  credentials?: RequestCredentials;
}

export class Servers {
  /** Set to use only the page's own origin. */
  pinned = false;
  /** Set once a node has failed. The page's own may be among them, and scripts may no longer load. */
  failedOver = false;
  /** The media token of the last reply. Other nodes do not get the page's cookies. */
  token: string | undefined;
  origin: string;

  private readonly home: string;
  /** The node behind origin. A floating IP or a load balancer can change it. "" outside a cluster. */
  private node = "";
  /** Origins by node. */
  private readonly known = new Map<string, string>();
  /** The nodes that may be too old to identify themselves. */
  private readonly otherVersions = new Set<string>();
  private readonly listeners = new Set<() => void>();
  private remoteVideo = false;
  private assigned = false;
  private balancedAt = -Infinity;
  private balancing: Promise<void> | undefined;
  private checkedAt = -Infinity;
  private checking: Promise<void> | undefined;
  private failedChecks = 0;
  private spareUntil = -Infinity;

  constructor(home: string) {
    this.origin = this.home = home;
  }

  /** Whether the video's media can come from several nodes. */
  get clustered(): boolean {
    return this.node !== "" && !this.remoteVideo;
  }

  /**
   * "omit" for a while after an outage. Requests to an HTTPS origin share one HTTP/2 connection, which TCP's
   * backoff keeps silent for about as long again as the outage lasted. Requests without cookies get a spare one.
   */
  get credentials(): RequestCredentials {
    return performance.now() < this.spareUntil ? "omit" : "same-origin";
  }

  nextVideo(): void {
    this.spareUntil = -Infinity; // there is no token for it yet
    this.token = undefined;
    this.assigned = false;
  }

  /** Moves to a node that accepts new viewers, if the current one does not. Returns whether it moved. */
  async leaveFull(): Promise<boolean> {
    const { node } = this;
    await this.checking;
    await this.check(true, true);
    return this.node !== node;
  }

  /** Calls listener when pending requests must be repeated, on another node or after an outage. The result unsubscribes. */
  onMove(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** Returns the URL on the current node for a path, or for a URL on any node. */
  url(url: string): string {
    if (!this.clustered) return url;
    const { pathname, search } = new URL(url, this.home);
    return this.origin + pathname + search;
  }

  /** Requests a video's details from the current node. */
  async getLive(ref: string, token: string | undefined, preview?: true): Promise<Live> {
    const { origin } = this;
    const credentials = preview ? "same-origin" : this.credentials;
    const cookies = origin === this.home && credentials !== "omit";
    const began = performance.now();
    const watchdog = setInterval(
      () => performance.now() - began >= silenceTimeout && void this.test(),
      watchdogInterval,
    );
    try {
      const live = await getLive(ref, cookies ? token : (token ?? this.token), preview, this.prefix, credentials);
      if (!this.node && performance.now() - began > probeTimeout) void this.explainDelay(origin);
      return this.received(live, origin);
    } catch (e) {
      if (!(e instanceof Failure)) throw e;
      if (e.status === 0 || e.status >= 500) await this.test(this.node !== "");
      if (cookies || ![401, 403, 404].includes(e.status)) throw e;
      // The token has expired or was revoked, and only the page's node knows the viewer's login.
      this.token = undefined;
      const live = await getLive(ref, token).catch((refusal) => {
        throw refusal instanceof Failure && refusal.status === 0 ? e : refusal;
      });
      this.move({ origin: this.home, node: live.node ?? this.node, full: false });
      return this.received(live, this.home);
    } finally {
      clearInterval(watchdog);
    }
  }

  /** What to put before an API path: "" for the page's own node. */
  get prefix(): string {
    return this.origin === this.home ? "" : this.origin;
  }

  /** Resolves when the node for a video is chosen. During playback, it rebalances in the background. */
  async prepare(live: Live, sharing = false): Promise<void> {
    if (!this.clustered) return;
    const playable = live.state === "live" || live.state === "replay";
    // An audience that has been waiting is spread when the stream starts.
    if (live.state === "waiting" || live.state === "ended") this.assigned = false;
    const starting = playable && !this.assigned;
    if (starting) await this.balancing;
    if (starting ? this.assigned : performance.now() - this.balancedAt < rebalanceInterval) return;
    this.balancing ??= this.balance(playable ? live : undefined, sharing)
      .catch(() => undefined) // the current node will do
      .finally(() => {
        this.balancing = undefined;
      });
    if (starting) await this.balancing;
  }

  /**
   * Tests the current node, and moves to another if that replies first. A lone node is spared this, and is tested only
   * while it does not answer a status request.
   * @param failed a request has failed, so the test is not rate-limited
   * @param newcomer a full node will not do
   */
  check(failed = false, newcomer = false): Promise<void> {
    return this.node ? this.test(failed, newcomer) : Promise.resolve();
  }

  private test(failed = false, newcomer = false): Promise<void> {
    if (failed || performance.now() - this.checkedAt >= checkInterval) {
      this.checking ??= this.race(newcomer).finally(() => {
        this.checking = undefined;
      });
    }
    return this.checking ?? Promise.resolve();
  }

  /** A lone node has replied late. It was unreachable if the next reply is fast, and is only slow otherwise. */
  private async explainDelay(origin: string): Promise<void> {
    const { failedChecks } = this;
    this.failedChecks = 0;
    if (failedChecks === 0) return;
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(), silenceTimeout);
    const reply = await this.probe(origin, stop.signal).catch(() => undefined);
    clearTimeout(timer);
    if (!reply) return;
    this.failedChecks = failedChecks;
    this.move(reply);
  }

  private received(live: Live, origin: string): Live {
    if (origin !== this.origin) return live;
    this.remoteVideo = !!live.host;
    this.node ||= live.node ?? "";
    this.move({ origin, node: live.node ?? this.node, full: false });
    this.token = new URL(live.vodUrl || live.classicUrl || "", origin).searchParams.get("videoFileToken") ?? undefined;
    return live;
  }

  /** Refreshes the list of nodes and, given a video, asks which of the reachable ones to use. */
  private async balance(live: Live | undefined, sharing: boolean): Promise<void> {
    const current = this.assigned ? this.node : undefined;
    const { origin } = this;
    this.balancedAt = performance.now();
    try {
      const own = await this.probe(origin, AbortSignal.timeout(2 * probeTimeout));
      if (!live || this.pinned) return;
      const replies = [own];
      const signal = AbortSignal.timeout(probeTimeout);
      const others = [...this.known].filter(([node]) => node !== own.node);
      const probes = others.map(async ([, url]) => replies.push(await this.probe(url, signal)));
      await Promise.race([Promise.allSettled(probes), sleep(discoveryTimeout)]);
      if (replies.length < 2) return;
      const reachable = replies.map(({ node }) => node);
      const node = await chooseServer(origin, live.uuid, this.token, { reachable, current }, sharing);
      const chosen = replies.find((reply) => reply.node === node);
      if (chosen && origin === this.origin) this.move(chosen);
    } finally {
      if (live) this.assigned = true;
    }
  }

  private async race(newcomer: boolean): Promise<void> {
    this.checkedAt = performance.now();
    const { origin } = this;
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(), probeTimeout);
    const usable = async (url: string) => {
      const reply = await this.probe(url, stop.signal);
      if (newcomer && reply.full) throw new Error("server is full");
      return reply;
    };
    const own = usable(origin);
    const ownFailed = new Promise<void>((resolve) => own.catch(() => resolve()));
    const again = sleep(secondProbe).then(() => (this.failedChecks > 0 && !stop.signal.aborted ? usable(origin) : own));
    const otherConnection = async (delay: number): Promise<Reply> => {
      await sleep(delay);
      const credentials = this.credentials === "omit" ? "same-origin" : "omit";
      return { ...(await this.probe(origin, stop.signal, credentials)), credentials };
    };
    const blocked = this.failedChecks > 0 && !newcomer && origin === this.home && origin.startsWith("https:");
    // A proxy may refuse requests without cookies.
    const spare = blocked ? [0, secondProbe].map((delay) => otherConnection(delay).catch(() => own)) : [];
    const origins = [...new Set([...this.known.values(), this.home])].filter((url) => url !== origin);
    const others = shuffled(this.pinned ? [] : origins).map(async (url, i) => {
      await Promise.race([ownFailed, sleep(headStart)]);
      await sleep(i * stagger);
      const began = performance.now();
      const reply = await usable(url);
      if (reply.full) await sleep(origins.length * stagger + minGrace);
      // On a slow link, all nodes are slow.
      await Promise.race([ownFailed, sleep(Math.max(minGrace, performance.now() - began))]);
      return reply;
    });
    const winner = await Promise.any([Promise.race([own, again, ...spare]), ...others]).catch(() => undefined);
    clearTimeout(timer);
    stop.abort();
    if (!winner && !newcomer) this.failedChecks++;
    if (!winner || origin !== this.origin) return;
    if (winner.credentials) this.spareUntil = winner.credentials === "omit" ? performance.now() + spareDuration : 0;
    this.failedOver ||= !newcomer && winner.node !== this.node;
    this.move(winner);
  }

  private async probe(origin: string, signal: AbortSignal, credentials = this.credentials): Promise<Reply> {
    const list = await getServers(origin, signal, credentials);
    const expected = [...this.known].find(([, url]) => url === origin)?.[0];
    // On another network, the same private address can belong to an unrelated server.
    const recognized = list ? this.known.has(list.node) : this.otherVersions.has(expected ?? "");
    if (origin !== this.home && !recognized) throw new Error("unknown server");
    if (!list || !this.node) return { origin, node: expected ?? this.node, full: false };
    this.learn(list);
    return { origin, node: list.node, full: list.full };
  }

  private learn({ servers }: ServerList): void {
    for (const { node, url, otherVersion } of servers) {
      if (otherVersion) this.otherVersions.add(node);
      else this.otherVersions.delete(node);
      const mixedContent = this.home.startsWith("https:") && !url.startsWith("https:");
      if (!mixedContent) this.known.set(node, new URL(url).origin);
    }
  }

  private move({ origin, node }: Reply): void {
    // A node that has lost power never closes its old connections, so its return counts as a move.
    const outage = this.failedChecks >= (this.node ? outageChecks : 1);
    this.failedChecks = 0;
    if (origin === this.origin && node === this.node && !outage) return;
    this.failedOver ||= outage && node !== "";
    console.info("player: moving to", origin);
    this.origin = origin;
    this.node = node;
    this.checkedAt = -Infinity;
    for (const listener of [...this.listeners]) listener();
  }
}

function shuffled<T>(items: T[]): T[] {
  return items
    .map((item) => ({ item, key: Math.random() }))
    .sort((a, b) => a.key - b.key)
    .map(({ item }) => item);
}
