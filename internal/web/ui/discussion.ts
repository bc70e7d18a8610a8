// The ratings and comments of the watch page. The comments load only if there are some, or the viewer could write one.
import { ignoreFailure } from "./api/call.ts";
import { getTalk } from "./api/comments.ts";
import type { Comments } from "./comments.ts";
import { find } from "./dom.ts";
import type { Player } from "./player/player.ts";
import { Rates } from "./rates.ts";
import { offersAccount } from "./visitor.ts";

/** Follows the player's video, from the time when started resolves. */
export function showDiscussion(player: Player, started: Promise<unknown>): void {
  const rates = new Rates(find("#rates"));
  let comments: Comments | undefined;
  /** The videos whose ratings and comments are shown. */
  let rated = "";
  let commented = "";

  async function update(): Promise<void> {
    const { live } = player;
    if (!live) return;
    comments?.watch(live.state === "live");
    if (commented === live.uuid || (rated === live.uuid && !live.discussion?.comments)) return;
    const video = {
      uuid: live.uuid,
      get token() {
        return player.pass.token;
      },
    };
    const counts = live.discussion ?? (await getTalk(video)); // an older node's status has none
    if (rated !== live.uuid) void rates.start(video, counts);
    if (counts.commentsEnabled && (comments || counts.comments > 0 || (await offersAccount()))) {
      comments ??= new (await import("./comments.ts")).Comments(find("#comments-place"));
      comments.watch(live.state === "live");
      await comments.start(video);
      commented = live.uuid;
    }
    rated = live.uuid;
  }

  let pending = started;
  player.onChange(() => {
    pending = pending.then(update).catch(ignoreFailure); // the next change tries again
  });
}
