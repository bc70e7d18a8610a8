// The WebRTC data channel to one neighbor.
import { type Bytes, maxPartSize } from "./wire.ts";

/** Bounds the wait for a STUN server that may be unreachable. In ms. */
const gatherTimeout = 1000;
/** Bounds the bytes queued for a neighbor that does not read. */
const maxBacklog = 2 * maxPartSize;

/** Its methods are called asynchronously, and never after close. */
export interface ChannelListener {
  described(sdp: string): void;
  opened(): void;
  received(message: Bytes): void;
  failed(): void;
}

export class Channel {
  private readonly connection: RTCPeerConnection;
  private readonly channel: RTCDataChannel;

  constructor(
    private readonly offers: boolean,
    stun: string | undefined,
    private listener: ChannelListener | undefined,
  ) {
    this.connection = new RTCPeerConnection({ iceServers: stun ? [{ urls: stun }] : [] });
    this.connection.onconnectionstatechange = () => {
      if (this.connection.connectionState === "failed") this.fail();
    };
    this.channel = this.connection.createDataChannel("mesh", { negotiated: true, id: 0, ordered: false });
    this.channel.binaryType = "arraybuffer";
    this.channel.onopen = () => this.listener?.opened();
    this.channel.onclose = () => this.fail();
    // A text message becomes an empty frame, which is malformed.
    this.channel.onmessage = ({ data }) =>
      this.listener?.received(data instanceof ArrayBuffer ? new Uint8Array(data) : new Uint8Array());
    if (offers) this.describe().catch(() => this.fail());
  }

  /** Applies the neighbor's offer or answer. */
  accept(sdp: string): void {
    this.connection
      .setRemoteDescription({ type: this.offers ? "answer" : "offer", sdp })
      .then(() => (this.offers ? undefined : this.describe()))
      .catch(() => this.fail());
  }

  send(frame: Bytes): void {
    try {
      if (this.channel.bufferedAmount > maxBacklog) this.fail();
      else this.channel.send(frame);
    } catch {
      this.fail();
    }
  }

  close(): void {
    this.listener = undefined;
    this.connection.close();
  }

  private fail(): void {
    queueMicrotask(() => this.listener?.failed());
  }

  private async describe(): Promise<void> {
    const gathered = new Promise<void>((resolve) => {
      this.connection.onicecandidate = ({ candidate }) => {
        if (candidate) setTimeout(resolve, gatherTimeout);
        else resolve();
      };
    });
    await this.connection.setLocalDescription();
    await gathered;
    const sdp = this.connection.localDescription?.sdp;
    if (sdp) this.listener?.described(sdp);
  }
}
