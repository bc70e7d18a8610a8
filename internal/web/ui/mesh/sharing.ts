// The viewer's choice about P2P sharing, and its statistics. The peer itself is loaded on demand.
import type { Live } from "../api/lives.ts";

const storageKey = "shoal.sharing";

/** Open links, and bytes since the page was loaded. */
export interface Traffic {
  peers: number;
  /** All media that the player loaded while sharing. */
  loaded: number;
  fromPeers: number;
  uploaded: number;
}

export function offerOf(live: Live | undefined): Live["mesh"] | Live["swarm"] {
  return live?.mesh ?? live?.swarm;
}

export class Sharing {
  readonly traffic: Traffic = { peers: 0, loaded: 0, fromPeers: 0, uploaded: 0 };
  /** A replay is being shared. */
  inSwarm = false;
  /** The viewer has returned to push for now. See LineSharing. */
  foundNoPeer = false;
  /** "on", "off", or null if the viewer has not chosen. */
  choice: string | null = null;

  constructor() {
    try {
      this.choice = localStorage.getItem(storageKey);
    } catch {
      // Storage is blocked, so the server's preference applies.
    }
  }

  available(live: Live | undefined): boolean {
    return !!offerOf(live) && "RTCPeerConnection" in globalThis;
  }

  wanted(live: Live): boolean {
    if (this.foundNoPeer && live.mesh?.ask) return false;
    return this.available(live) && (this.choice ? this.choice === "on" : !!offerOf(live)?.preferred);
  }

  /** Turns sharing on until the page is closed. */
  enableOnce(): void {
    this.choice = "on";
  }

  choose(on: boolean): void {
    this.choice = on ? "on" : "off";
    try {
      localStorage.setItem(storageKey, this.choice);
    } catch {
      // The choice lasts until the page is closed.
    }
  }
}

interface Device {
  userAgent: string;
  maxTouchPoints: number;
  connection?: { type?: string; saveData?: boolean };
}

/** Returns false on cellular, with Save-Data, and on mobile devices that hide their connection type. */
export function mayUpload({ connection, userAgent, maxTouchPoints }: Device = navigator): boolean {
  if (connection?.saveData || connection?.type === "cellular") return false;
  const mobile = /Mobi|Android/.test(userAgent) || (userAgent.includes("Macintosh") && maxTouchPoints > 1); // iPadOS
  return !mobile || connection?.type === "wifi" || connection?.type === "ethernet";
}
