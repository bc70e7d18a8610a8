// Shares a replay's segments through p2p-media-loader, in the swarms of PeerTube's players.
// Swarm names depend on the library's version; read docs/design/mesh.md before upgrading it.
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import type Hls from "hls.js";
import type { HlsConfig } from "hls.js";
import type { ByteRange, DynamicCoreConfig } from "p2p-media-loader-core";
import { HlsJsP2PEngine } from "p2p-media-loader-hlsjs";
import type { Swarm } from "../api/lives.ts";
import type { Peers } from "../player/hls/hls.ts";
import type { SourceListener } from "../player/transports/source.ts";
import type { PlayerContext } from "../player/transports/transport.ts";
import { lookahead, SegmentCache } from "./cache.ts";
import { StatusLease } from "./lease.ts";
import { fileName } from "./playlist.ts";
import { mayUpload } from "./sharing.ts";

/** Segments this close to the playhead come from the node. In s. */
const urgent = 10;
const cacheSize = 256 << 20;
const reviewInterval = 500; // ms

/** By default the library loads 50 minutes ahead, which wastes more than sharing saves. In s. */
function limits(): DynamicCoreConfig {
  return mayUpload()
    ? { isP2PUploadDisabled: false, httpDownloadTimeWindow: 30, p2pDownloadTimeWindow: lookahead }
    : { isP2PUploadDisabled: true, httpDownloadTimeWindow: urgent, p2pDownloadTimeWindow: 30 };
}

export class ReplaySwarm implements Peers {
  readonly config: Partial<HlsConfig>;
  private readonly engine: HlsJsP2PEngine;
  private readonly peers = new Set<string>();
  private readonly timer: ReturnType<typeof setInterval>;
  /** By file name and, unless the file is one segment, inclusive byte range. */
  private hashes: Record<string, string | Record<string, string>> | undefined;
  private loadingHashes: Promise<void> | undefined;
  /** Segments whose download from the node had a wrong hash. */
  private readonly suspects = new Set<string>();
  private readonly lease = new StatusLease(() => this.listener.outdated());

  constructor(
    private readonly swarm: Swarm,
    private readonly player: PlayerContext,
    private readonly listener: SourceListener,
  ) {
    const tracker = `${player.servers.origin.replace("http", "ws")}${swarm.trackerUrl}?video=${player.live?.uuid ?? ""}`;
    this.engine = new HlsJsP2PEngine({
      core: {
        ...limits(),
        swarmId: swarm.id,
        announceTrackers: [tracker],
        rtcConfig: { iceServers: swarm.stun ? [{ urls: swarm.stun }] : [] },
        simultaneousP2PDownloads: 0, // until the hashes are loaded
        highDemandTimeWindow: urgent,
        customSegmentStorageFactory: () => new SegmentCache(cacheSize),
        validateP2PSegment: (...segment) => this.verify(...segment),
        validateHTTPSegment: (...segment) => this.verifyDownload(...segment),
      },
    });
    const loaders = this.engine.getConfigForHlsJs() as Partial<HlsConfig>;
    this.config = { ...loaders, maxBufferLength: urgent, maxMaxBufferLength: urgent };
    this.timer = setInterval(() => this.review(), reviewInterval);
  }

  attach(hls: Hls): void {
    const { engine, peers } = this;
    const { traffic } = this.player.sharing;
    this.player.sharing.inSwarm = true;
    engine.bindHls(hls);
    engine.addEventListener("onPeerConnect", ({ peerId }) => {
      this.loadingHashes ??= this.loadHashes().catch((e) => this.listener.failed(String(e)));
      traffic.peers = peers.add(peerId).size;
    });
    engine.addEventListener("onPeerClose", ({ peerId }) => {
      peers.delete(peerId);
      traffic.peers = peers.size;
    });
    // The library reports the tracker's "withdrawn" message as an unknown action; see tracker/socket.
    engine.addEventListener("onTrackerWarning", ({ warning }) => {
      if (!String(warning).endsWith(": withdrawn")) return;
      this.lease.revoke(this.player.live);
      this.review();
    });
    engine.addEventListener("onSegmentLoaded", ({ bytesLength, downloadSource }) => {
      traffic.loaded += bytesLength;
      if (downloadSource === "p2p") traffic.fromPeers += bytesLength;
    });
    engine.addEventListener("onChunkUploaded", (bytes) => {
      traffic.uploaded += bytes;
    });
  }

  close(): void {
    clearInterval(this.timer);
    this.engine.destroy();
    this.player.sharing.inSwarm = false;
    this.player.sharing.traffic.peers = 0;
  }

  /** Follows changes to the video's privacy, the sharing setting and the connection type. */
  private review(): void {
    const { live } = this.player;
    if (!live?.swarm) {
      this.listener.changed();
      return;
    }
    const isCurrent = this.lease.check(live, this.peers.size > 0 && mayUpload(), performance.now());
    this.engine.applyDynamicConfig({ core: isCurrent ? limits() : { isP2PUploadDisabled: true } });
  }

  /** The list is large and can be slow to come, so only a viewer with peers loads it, and playback never waits. */
  private async loadHashes(): Promise<void> {
    const response = await fetch(this.player.servers.url(this.swarm.hashesUrl));
    if (!response.ok) throw new Error(`segment hashes: HTTP ${response.status}`);
    this.hashes = await response.json();
    this.engine.applyDynamicConfig({ core: { simultaneousP2PDownloads: 3 } });
  }

  private async verify(url: string, range: ByteRange | undefined, data: ArrayBuffer): Promise<boolean> {
    // Plain-HTTP origins have no crypto.subtle.
    const sum = crypto.subtle ? await crypto.subtle.digest("SHA-256", data) : sha256(new Uint8Array(data));
    const file = this.hashes?.[fileName(url)];
    return (
      bytesToHex(new Uint8Array(sum)) === (typeof file === "string" ? file : file?.[`${range?.start}-${range?.end}`])
    );
  }

  /** The library resumes a peer's unfinished transfer over HTTP, so a download can hold a peer's bytes. */
  private async verifyDownload(url: string, range: ByteRange | undefined, data: ArrayBuffer): Promise<boolean> {
    if (!this.hashes) return !range || data.byteLength === range.end - range.start + 1;
    if (await this.verify(url, range, data)) return true;
    const segment = `${url} ${range?.start}`;
    if (this.suspects.has(segment)) this.listener.failed("a segment does not match its hash");
    this.suspects.add(segment);
    return false;
  }
}
