// Moves a viewer between push and sharing on a site that shares only while its line is filling. Times are in s.
import type { Live } from "../api/lives.ts";
import type { Phase } from "../player/session/phase.ts";
import { offerOf, type Sharing } from "./sharing.ts";

/** A viewer who has had no peer for this long returns to push. */
const aloneTimeout = 20;
/** The wait before such a viewer tries again. It doubles each time. */
const firstRetryDelay = 30;

/** The part of the player that LineSharing uses. */
export interface SharingPlayer {
  readonly live: Live | undefined;
  readonly sharing: Sharing;
  readonly phase: Phase;
  /** Undefined while there is no source. */
  readonly way: string | undefined;
  readonly video: { paused: boolean };
  /** Whether this player could use the offer in its current state. */
  canShare(): boolean;
  /** Starts sharing without a gap in playback. */
  moveToPeers(): void;
  reopen(): void;
  leaveSeat(): void;
  knock(): void;
  changed(): void;
}

export class LineSharing {
  private hasMoved = false;
  /** The viewer was let in without sharing, and so may return to push on a full line. */
  private hadOwnCopy = false;
  private linkedAt = 0;
  private retryAt = 0;
  private retryDelay = firstRetryDelay;

  constructor(private readonly player: SharingPlayer) {}

  /** Whether the server shares only with the viewer's consent, and needs it now. */
  get isAsked(): boolean {
    const { player } = this;
    return !!offerOf(player.live)?.ask && player.sharing.available(player.live) && player.canShare();
  }

  /** Whether a newcomer is let in because of sharing. */
  get hasRoom(): boolean {
    const { live, sharing } = this.player;
    return !!live && this.isAsked && sharing.wanted(live) && !offerOf(live)?.full;
  }

  /** A viewer who is watching is asked once. One who must wait can always change their mind. */
  question(): "filling" | "full" | undefined {
    const { phase, sharing } = this.player;
    if (!this.isAsked || sharing.choice === "on") return undefined;
    if (phase === "full") return "full";
    return !sharing.choice && (phase === "playing" || phase === "buffering") ? "filling" : undefined;
  }

  answer(agreed: boolean): void {
    const { player } = this;
    const wasSharing = this.isSharing;
    player.sharing.choose(agreed);
    player.sharing.foundNoPeer = false;
    if (wasSharing && !agreed) this.returnToPush();
    if (player.phase === "full") player.knock();
    player.changed();
  }

  /** Is called several times a second. */
  step(now: number): void {
    const { player } = this;
    const { live, sharing } = player;
    const hasReasonToRetry = live?.line === "sharing" || player.phase === "full";
    if (hasReasonToRetry && now >= this.retryAt) sharing.foundNoPeer = false;
    if (player.phase === "playing" && player.way && !this.isSharing) this.hadOwnCopy = true;
    if (player.way !== "mesh" || player.video.paused || sharing.traffic.peers > 0) this.linkedAt = now;

    if (!live || !this.isAsked || !sharing.wanted(live)) {
      this.hasMoved = false;
    } else if (now - this.linkedAt > aloneTimeout) {
      this.giveUpOnPeers(live, now);
    } else if (player.way && !this.hasMoved) {
      this.hasMoved = true;
      if (!this.isSharing) player.moveToPeers();
    }
  }

  private get isSharing(): boolean {
    return this.player.way === "mesh" || this.player.sharing.inSwarm;
  }

  private giveUpOnPeers(live: Live, now: number): void {
    const { player } = this;
    // A viewer whom the server feeds through the mesh would only exchange that for the waiting screen.
    if (live.full && !this.hadOwnCopy && player.phase === "playing") return;
    player.sharing.foundNoPeer = true;
    this.retryAt = now + this.retryDelay;
    this.retryDelay *= 2;
    this.returnToPush();
  }

  private returnToPush(): void {
    if (!this.hadOwnCopy) this.player.leaveSeat();
    this.player.reopen();
  }
}
