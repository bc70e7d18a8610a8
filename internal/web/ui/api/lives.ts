// What anybody sees: lives, replays, the node.
import { call, path, query } from "./call.ts";
import type { Picture } from "./faces.ts";

export type State = "waiting" | "live" | "interrupted" | "ended" | "replay" | "making" | "unmade";

/** PeerTube's numbers. */
export const privacy = { public: 1, unlisted: 2, private: 3, internal: 4, protected: 5 } as const;
export type Privacy = (typeof privacy)[keyof typeof privacy];

export interface Actor {
  name: string;
  displayName: string;
}

/** Only Shoal's own routes have this shape. PeerTube's list `avatars` instead. */
export interface Named extends Actor {
  /** The path of its picture. */
  avatar?: string;
}

/** A live, or the replay of one. */
export interface Live {
  uuid: string;
  name: string;
  state: State;
  startedAt: string | null;
  /** The next start time of a waiting stream. */
  scheduledAt?: string;
  /** The stream is interrupted, and allows breaks. */
  onBreak?: boolean;
  /** Set with onBreak if nobody has announced a break. */
  sourceLost?: boolean;
  /** When the last broadcast ended, while the stream is off the air. */
  endedAt?: string;
  /** The room's place among the others. Only in lists. */
  order?: number;
  /** Set if the stream has a program. Only in lists. */
  lineup?: { revision: number; event?: string; start: string; end: string; now?: TalkSummary; next?: TalkSummary };
  /** Set for the replay of a talk. */
  talk?: RecordedTalk;
  /** The parts of a replay's generated title. */
  datedTitle?: { name: string; start?: string };
  /** The owner's message to viewers during a break. */
  breakMessage?: string;
  /** The languages of the live captions. */
  captions?: string[];
  lowLatencyUrl: string;
  classicUrl: string;
  audioUrl: string;
  width: number;
  height: number;
  frameRate: number;
  videoCodec: string;
  audioCodec: string;
  bitrate: number;
  /** Of a running stream's additional video renditions; absent if it has none. */
  heights?: number[];
  /** The renditions, including the main one, whose video does not reach the server over a slow line. */
  withheldHeights?: number[];
  /** The stream crosses a venue's uplink without a safety delay. */
  fromVenue?: boolean;

  /** One of latencyMode in player/pacing/margin.ts. */
  latencyMode?: 1 | 2 | 3;
  /** Absent if the server cannot send the stream over WebRTC now. */
  whepUrl?: string;
  /** Absent if the server cannot push the stream now. url is for WebSocket. */
  moq?: { url: string; webTransportUrl?: string; certificateHash?: string };
  /** Set if the server pushes changes to this status. They are partial for a viewer who is logged in. */
  push?: { moq: NonNullable<Live["moq"]>; partial?: boolean };
  /** The node that replied, if the cluster has others. */
  node?: string;
  dvrUrl?: string;
  /** Set if the stream offers interpretation or listening in the room. */
  languages?: boolean;
  /** Set if any player plugin is enabled. */
  plugins?: boolean;
  /** Set if this viewer may share the stream. preferred applies until the viewer chooses. */
  mesh?: { url: string; preferred: boolean; prefill?: boolean; ask?: boolean; full?: boolean };
  /** Where a caching proxy serves the HLS files of a public video. */
  cdn?: string;
  /** Like mesh, for a replay or an upload. */
  swarm?: Swarm;
  /** How far back viewers of a live may go. */
  dvrSeconds?: number;
  channel?: Named;
  description?: string;
  privacy?: Privacy;
  viewers?: number;
  views?: number;
  /** Path of a picture; of version 0 while there is none but a drawn card. */
  poster?: string;
  isLive?: boolean;
  /** Of a replay, in seconds. */
  duration?: number;
  vodUrl?: string;
  /** No reachable node or bucket has the media. */
  mediaMissing?: boolean;
  /** A part of the replay is only on a node that cannot be reached. */
  partial?: boolean;
  /** Of another instance's video that has no playlist. */
  fileUrl?: string;
  downloadUrl?: string;
  /** In other resolutions. */
  downloads?: { height: number; url: string }[];
  permanent?: boolean;
  /** The replay of the last broadcast of a permanent live. */
  nextRef?: string;
  discussion?: { likes: number; dislikes: number; comments: number; commentsEnabled: boolean };
  rooms?: { uuid: string; name: string; live: boolean }[];
  /** It was sent as a file, and never was a live. */
  uploaded?: boolean;
  /** The server that replied has no room for another viewer. */
  full?: boolean;
  /** Set for the owner and the crew, whom a full server admits. */
  exempt?: boolean;
  /** Set while viewers on the Internet are asked to share: "sharing" once some do. */
  line?: "filling" | "sharing" | "continuing";
  /** Where it is from, if that is another instance: its media is there, too. */
  host?: string;
  /** Its page there. */
  url?: string;
  /** Set if the stream is relayed from another server. The URL may be empty. */
  credit?: { name: string; url: string };
}

export interface TalkSummary {
  id: string;
  title: string;
  speakers: string;
  start: string;
  /** A break has it too, although it is saved privately. */
  doNotRecord: boolean;
  break?: boolean;
}

export interface RecordedTalk {
  speakers: string;
  room: string;
  date: string;
  /** The description without the speakers and the room. Not in lists. */
  abstract?: string;
}

export interface Swarm {
  id: string;
  trackerUrl: string;
  hashesUrl: string;
  stun?: string;
  preferred: boolean;
  /** Share only after the viewer has agreed. */
  ask?: boolean;
  /** There is no room even for a newcomer who agrees. */
  full?: boolean;
}

export interface NodeInfo {
  name: string;
  version: string;
  source?: string;
  rtmpPort?: number;
  encoder?: { live: string; key: string }[];
  hosts?: string[];
  /** Replaces the page's origin in links for other devices, while the cluster has a floating IP. */
  shareOrigin?: string;
  secureOrigin?: string;
  /** By which other instances know this one; none while it is not in the fediverse. */
  host?: string;
  /** The instance in one sentence. */
  short?: string;
  /** Somebody has gone through the first set-up. */
  setUp?: boolean;
  language?: string;
  /** Paths of its pictures. */
  avatar?: string;
  banner?: string;
  /** Viewers may give each other what they watch: those of one network, or all. */
  sharing?: "local" | "on" | "auto";
}

const base = "/api/v1/shoal/";

export async function getLives(): Promise<Live[]> {
  return (await call<{ lives: Live[] }>("GET", `${base}lives`)).lives;
}

/**
 * @param token of unlock, for a live behind a password
 * @param origin of another node to ask
 */
export function getLive(ref: string, token?: string, preview?: true, origin = "", credentials: RequestCredentials = "same-origin"): Promise<Live> {
  return call<Live>("GET", origin + path`/api/v1/shoal/lives/${ref}` + query({ videoFileToken: token, preview }), { bare: !!origin || credentials === "omit", credentials });
}

export interface Unlocked {
  token: string;
  expires: string;
}

export function unlock(ref: string, password: string, origin = ""): Promise<Unlocked> {
  return call<Unlocked>("POST", origin + path`/api/v1/shoal/lives/${ref}/unlock`, { json: { password }, bare: true });
}

export function getNode(): Promise<NodeInfo> {
  return call<NodeInfo>("GET", `${base}node`);
}

export interface About {
  instance: { name: string; shortDescription: string; description: string; terms: string; avatars?: Picture[]; banners?: Picture[] };
}

export function getAbout(): Promise<About> {
  return call<About>("GET", "/api/v1/config/about");
}

/** Says whether a picture is one of the live's own, and not the card that the node draws. */
export function isPoster(path: string | undefined): path is string {
  return !!path && !/-0\.jpg(\?|$)/.test(path);
}

export interface View {
  sessionId: string;
  /** In whole seconds. */
  currentTime: number;
  transport: string | undefined;
  /** Another node has already counted this view. */
  counted: true | undefined;
  /** Playback has frozen since the previous report. */
  freezing: true | undefined;
  viewEvent?: "leave";
}

/**
 * Tells the node that somebody watches. The session is a random name for this page, known to nobody else.
 * @param token of unlock, for a live behind a password
 */
export function tellView(uuid: string, view: View, token?: string, origin = ""): Promise<void> {
  const address = origin + path`/api/v1/videos/${uuid}/views` + query({ videoFileToken: token });
  return call("POST", address, { json: view, bare: !!origin, keepalive: !!view.viewEvent });
}
