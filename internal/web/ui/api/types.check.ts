// Compares the hand-written API types with the generated ones. Nothing imports this file: the compiler
// checks it in "make lint-web", and names each field that differs.
import type { Setting } from "../studio/panel.ts";
import type * as admin from "./admin.ts";
import type * as board from "./board.ts";
import type * as capacity from "./capacity.ts";
import type * as comments from "./comments.ts";
import type * as federation from "./federation.ts";
import type * as floating from "./floating.ts";
import type * as lives from "./lives.ts";
import type * as mirrors from "./mirrors.ts";
import type * as moderation from "./moderation.ts";
import type * as nodes from "./nodes.ts";
import type * as notifications from "./notifications.ts";
import type * as playlists from "./playlists.ts";
import type * as plugins from "./plugins.ts";
import type * as search from "./search.ts";
import type * as searchindex from "./searchindex.ts";
import type * as servers from "./servers.ts";
import type * as session from "./session.ts";
import type * as sharing from "./sharing.ts";
import type * as studio from "./studio.ts";
import type * as subscriptions from "./subscriptions.ts";
import type { Body, Query, Reply } from "./types.ts";
import type * as updates from "./updates.ts";
import type * as uploads from "./uploads.ts";
import type * as videos from "./videos.ts";
import type * as webhooks from "./webhooks.ts";

type None<Mismatches extends never> = Mismatches;

/** Lists the reasons why the UI cannot read what the server sends. */
type Reads<Server, UI> = [Server] extends [never] ? "no JSON reply" : Mismatch<Server, UI, "reply", "", []>;

/** Lists the reasons why the server cannot read what the UI sends. */
type Writes<Server, UI> = Mismatch<UI, Server, "request", "", []>;

/** A list's total is absent only if the request has skipCount, which the UI never sends. */
type Counted<T> = Omit<T, "total"> & { total?: number };
type List<T> = Counted<videos.List<T>>;

type Direction = "reply" | "request";

/**
 * Unlike an assignment, this also finds optional fields that the server does not have. The depth is
 * limited because a comment thread's type is recursive.
 */
type Mismatch<Sent, Read, D extends Direction, At extends string, Depth extends 0[]> = Depth["length"] extends 8
  ? never
  : unknown extends Sent | Read
    ? never
    : Sent extends null | undefined
      ? Sent extends Read
        ? never
        : `${At} can be ${Sent}`
      : Sent extends (infer Item)[]
        ? NonNullable<Read> extends (infer ReadItem)[]
          ? Mismatch<Item, ReadItem, D, `${At}[]`, [...Depth, 0]>
          : `${At} is an array`
        : Sent extends string | number | boolean
          ? Scalar<Sent, Read, At>
          : Fields<Sent, NonNullable<Read>, D, At, [...Depth, 0]>;

/** Where only one side lists the possible values, only their type is compared. */
type Scalar<Sent extends string | number | boolean, Read, At extends string> = Sent extends Read
  ? never
  : [Extract<Read, Sent>] extends [never]
    ? `${At} can be ${string extends Sent ? "a string" : number extends Sent ? "a number" : Sent}`
    : never;

type Fields<Sent, Read, D extends Direction, At extends string, Depth extends 0[]> = [Read] extends [object]
  ? string extends keyof Read
    ? Mismatch<Sent[keyof Sent], Read[keyof Read], D, `${At}.*`, Depth>
    : { [Key in Names<Sent, Read>]: Field<Sent, Read, Key, D, `${At}.${Key}`, Depth> }[Names<Sent, Read>]
  : `${At} is an object`;

/** The document allows null for every pointer, but the server omits an optional field that is nil. */
type NilOmitted<T> = undefined extends T ? Exclude<T, null> : T;

type Names<Sent, Read> = (keyof Sent | keyof Read) & string;

/** The UI may ignore the fields of a reply, and leave out the optional fields of a request. */
type Field<Sent, Read, Key, D extends Direction, At extends string, Depth extends 0[]> = Key extends keyof Read
  ? Key extends keyof Sent
    ? Mismatch<D extends "reply" ? NilOmitted<Sent[Key]> : Sent[Key], Read[Key], D, At, Depth>
    : D extends "reply"
      ? `${At} is unknown to the server`
      : Mismatch<undefined, Read[Key], D, At, Depth>
  : D extends "request"
    ? `${At} is unknown to the server`
    : never;

/** Each of these mistakes must be found. */
export type SelfTest = [
  // @ts-expect-error: a misspelled optional field
  None<Reads<{ a: { name: string }[] }, { a: { nmae?: string }[] }>>,
  // @ts-expect-error: an absent field
  None<Reads<{ a?: string }, { a: string }>>,
  // @ts-expect-error: null
  None<Reads<{ a: string | null }, { a?: string }>>,
  // @ts-expect-error: another type
  None<Reads<{ a: number }, { a: "x" | "y" }>>,
  // @ts-expect-error: a value that the UI does not expect
  None<Reads<{ a: "x" | "y" }, { a: "x" }>>,
  // @ts-expect-error: a required field that is not sent
  None<Writes<{ a: string; b: string }, { a: string }>>,
  // @ts-expect-error: a field that the server ignores
  None<Writes<{ a: string }, { a: string; b?: string }>>,
  // @ts-expect-error: an operation without a JSON reply
  None<Reads<Reply<"deleteVideo">, { a: string }>>,
];

export type Replies = [
  None<Reads<Reply<"listUsers">, List<admin.User>>>,
  None<Reads<Reply<"getSettings">, admin.Settings>>,
  None<Reads<Reply<"getStorage">, admin.Storage>>,
  None<Reads<Reply<"getStatus">, admin.Status>>,
  None<Reads<Reply<"getBoard">, board.Board>>,
  None<Reads<Reply<"getBoardNetwork">, board.Network>>,
  None<Reads<Reply<"setBoardNetwork">, board.Network>>,
  None<Reads<Reply<"getCapacity">, capacity.Capacity>>,
  None<Reads<Reply<"listThreads">, comments.Threads>>,
  None<Reads<Reply<"getThread">, comments.Tree>>,
  None<Reads<Reply<"getVideo">, comments.Talk>>,
  None<Reads<Reply<"createThread">, { comment: comments.Comment }>>,
  None<Reads<Reply<"getMyRating">, { rating: comments.Rating }>>,
  None<Reads<Reply<"getFederation">, federation.Federation>>,
  None<Reads<Reply<"listFollowers">, List<federation.Follow>>>,
  None<Reads<Reply<"listFollowing">, List<federation.Follow>>>,
  None<Reads<Reply<"getFloatingIPStatus">, floating.FloatingStatus>>,
  None<Reads<Reply<"getShownLive">, lives.Live>>,
  None<Reads<Reply<"listShownLives">, { lives: lives.Live[] }>>,
  None<Reads<Reply<"listUpcoming">, { lives: lives.Live[] }>>,
  None<Reads<Reply<"getNode">, lives.NodeInfo>>,
  None<Reads<Reply<"unlockLive">, lives.Unlocked>>,
  None<Reads<Reply<"getAbout">, lives.About>>,
  None<Reads<Reply<"getMirrorRules">, mirrors.MirrorRules>>,
  None<Reads<Reply<"listAbuses">, List<moderation.Report>>>,
  None<Reads<Reply<"listMyAbuses">, List<moderation.Report>>>,
  None<Reads<Reply<"listAbuseMessages">, List<moderation.Message>>>,
  None<Reads<Reply<"listAccountBlocks">, List<moderation.Block>>>,
  None<Reads<Reply<"listServerBlocks">, List<moderation.Block>>>,
  None<Reads<Reply<"listMutedAccounts">, List<moderation.Block>>>,
  None<Reads<Reply<"listMutedServers">, List<moderation.Block>>>,
  None<Reads<Reply<"listWaitingHosts">, List<moderation.Waiting>>>,
  None<Reads<Reply<"getModerationRules">, moderation.Rules>>,
  None<Reads<Reply<"listDeeds">, List<moderation.Deed>>>,
  None<Reads<Reply<"listRegistrations">, List<moderation.Registration>>>,
  None<Reads<Reply<"listNodes">, nodes.Nodes>>,
  None<Reads<Reply<"createJoinToken">, nodes.NewToken>>,
  None<Reads<Reply<"listNotifications">, List<notifications.Notification>>>,
  // Only other users' records lack the settings.
  None<Reads<Reply<"getMe">, { notificationSettings?: notifications.Wanted }>>,
  None<Reads<Reply<"getPlaylist">, playlists.Playlist>>,
  None<Reads<Reply<"listAccountPlaylists">, List<playlists.Playlist>>>,
  None<Reads<Reply<"listPlaylistVideos">, List<playlists.Element>>>,
  None<Reads<Reply<"knowsPlaylistVideos">, Record<string, playlists.Place[]>>>,
  None<Reads<Reply<"listPlugins">, { plugins: plugins.InstalledPlugin[] }>>,
  None<Reads<Reply<"installPlugin">, plugins.InstalledPlugin>>,
  None<Reads<Reply<"getVideoPlugins">, Awaited<ReturnType<typeof plugins.getVideoPlugins>>>>,
  None<Reads<Reply<"searchVideos">, Counted<Awaited<ReturnType<typeof search.searchVideos>>>>>,
  None<Reads<Reply<"searchChannels">, Counted<Awaited<ReturnType<typeof search.searchChannels>>>>>,
  None<Reads<Reply<"searchPlaylists">, Counted<Awaited<ReturnType<typeof search.searchPlaylists>>>>>,
  None<Reads<Reply<"getSearchSiteSetting">, { value: searchindex.SearchSettings | null }>>,
  None<Reads<Reply<"getSearchStatus">, searchindex.SearchStatus>>,
  None<Reads<Reply<"listServers">, servers.ServerList>>,
  None<Reads<Reply<"getSession">, session.Me>>,
  None<Reads<Reply<"logIn">, session.Me>>,
  None<Reads<Reply<"listShortLinks">, { links: sharing.ShortLink[] }>>,
  None<Reads<Reply<"getTrim">, sharing.Trim>>,
  None<Reads<Reply<"putTrim">, sharing.Trim>>,
  None<Reads<Reply<"getAudience">, sharing.Audience>>,
  None<Reads<Reply<"getStudio">, studio.Studio>>,
  None<Reads<Reply<"listSubscriptions">, List<subscriptions.Subscription>>>,
  None<Reads<Reply<"getUpdates">, updates.Updates>>,
  None<Reads<Reply<"getTranscoding">, uploads.Making>>,
  // A caption always has a language, but shares its schema with videos, which may have none.
  None<Exclude<Reads<Reply<"listCaptions">, { data: uploads.Caption[] }>, ".data[].language.id can be null">>,
  None<Reads<Reply<"getLadderSetting">, Setting<unknown>>>,
  None<Reads<Reply<"getVideo">, videos.VideoDetails>>,
  None<Reads<Reply<"listVideos">, List<videos.Video>>>,
  None<Reads<Reply<"listMyVideos">, List<videos.Video>>>,
  None<Reads<Reply<"getChannel">, videos.Owner>>,
  None<Reads<Reply<"getAccount">, Omit<videos.Owner, "ownerAccount" | "banners">>>,
  None<Reads<Reply<"listAccountChannels">, List<videos.Owner>>>,
  None<Reads<Reply<"listWebhooks">, { webhooks: webhooks.Webhook[] }>>,
  None<Reads<Reply<"createWebhook">, webhooks.WebhookSecret>>,
  None<Reads<Reply<"rotateWebhookSecret">, webhooks.WebhookSecret>>,
];

type TextFilter = "isLive" | "isLocal" | "languageOneOf" | "tagsOneOf";

export type Requests = [
  None<Writes<Body<"createUser">, admin.NewUser>>,
  None<Writes<Body<"updateUser">, admin.UserChange>>,
  None<Writes<Body<"updateSettings">, admin.Settings>>,
  None<Writes<Body<"setBoardNetwork">, board.NetworkChange>>,
  None<Writes<Body<"addView">, lives.View>>,
  None<Writes<Body<"setMirrorRules">, mirrors.MirrorRules>>,
  None<Writes<Body<"reportAbuse">, moderation.NewReport>>,
  None<Writes<Body<"setModerationRules">, moderation.Rules>>,
  None<Writes<Body<"register">, moderation.Newcomer>>,
  None<Writes<Body<"requestRegistration">, moderation.Newcomer>>,
  None<Writes<Body<"createPlaylist">, playlists.PlaylistChange>>,
  None<Writes<Body<"updatePlaylist">, playlists.PlaylistChange>>,
  None<Writes<Body<"putSearchSiteSetting">, searchindex.SearchSettings>>,
  None<Writes<Body<"setUp">, session.SetUp>>,
  None<Writes<Body<"updateVideo">, videos.VideoChange>>,
  None<Writes<Body<"createLive">, videos.NewLive>>,
  None<Writes<Body<"updateLive">, videos.LiveSetting>>,
  None<Writes<Query<"listFollowers">, federation.FollowsQuery>>,
  None<Writes<Query<"listFollowing">, federation.FollowsQuery>>,
  // The search page passes these filters on as text, as they appear in its own URL.
  None<Writes<Query<"searchVideos">, Omit<search.Wanted, TextFilter>>>,
  None<Exclude<TextFilter, keyof Query<"searchVideos">>>,
  None<Writes<Query<"searchChannels">, search.Scope>>,
  None<Writes<Query<"searchPlaylists">, search.Scope>>,
];
