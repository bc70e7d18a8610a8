// The studio's main buttons: Go live, Break, Resume and End stream.
import { release, setBreak } from "../api/events.ts";
import { endBroadcast, type Studio } from "../api/studio.ts";
import { confirmed } from "../confirm.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { say } from "../i18n.ts";
import { isOpen } from "./status.ts";

/** The longest wait for the keyframe that ends a break, in ms. */
const resumeTimeout = 12_000;

export class Actions {
  private studio: Studio | undefined;
  private resumeDeadline = 0;
  private isStation = false;
  private lastMessage = "";

  /** @param refresh reloads the studio's data */
  constructor(
    private readonly ref: string,
    private readonly refresh: () => Promise<unknown>,
  ) {
    find("#go-live").addEventListener("click", async () => {
      // During a rehearsal, the preview already shows what viewers will get.
      const agreed =
        this.studio?.rehearsalRunning ||
        (await confirmed({
          title: "event.goLive.title",
          text: "event.goLive.text.offline",
          yes: "event.goLive",
          harmless: true,
        }));
      if (agreed) await this.run(() => release(ref, true));
    });
    find("#rehearse").addEventListener("click", () => void this.run(() => release(ref, false)));
    find("#break").addEventListener("click", () =>
      this.askForMessage().catch((error) => showFailure(find("#event-failure"), error)),
    );
    find("#resume").addEventListener("click", () => {
      const connected = this.studio?.rehearsalRunning;
      void this.run(async () => {
        await setBreak(ref, undefined);
        if (connected) this.resumeDeadline = performance.now() + resumeTimeout;
      });
    });
    find("#end").addEventListener("click", async () => {
      const { permanent, rehearsal } = this.studio ?? {};
      const reusable = this.isStation ? "live.end.text.station" : "live.end.text.permanent";
      const text = !permanent ? "live.end.text" : rehearsal ? "live.end.text.rehearsal" : reusable;
      if (await confirmed({ title: "live.end.title", text, yes: "live.end" })) await this.run(() => endBroadcast(ref));
    });
  }

  get resuming(): boolean {
    return performance.now() < this.resumeDeadline;
  }

  show(s: Studio, summarizing: boolean, isStation: boolean): void {
    this.isStation = isStation;
    this.studio = s;
    if (s.state !== "interrupted") this.resumeDeadline = 0;
    this.lastMessage = s.live.breakMessage ?? this.lastMessage;
    const holdsKey = s.streamKey !== "";
    const reusable = s.state === "waiting" || (s.state === "ended" && s.permanent);
    const before = s.rehearsal === true && reusable && !summarizing;
    find("#go-live").hidden = !(before && s.rehearsing && holdsKey);
    find("#go-live").classList.toggle("on-air", s.rehearsalRunning === true);
    find("#rehearse").hidden = !(before && !s.rehearsing && !s.rehearsalRunning);
    find("#break").hidden = !(isOpen(s) && holdsKey);
    say(find("#break"), s.paused ? "room.break.edit" : "room.break");
    find("#resume").hidden = !(s.paused && holdsKey);
    find("#end").hidden = !isOpen(s);
    find("#again").hidden = !(summarizing && reusable);
  }

  private async askForMessage(): Promise<void> {
    const { askForBreak } = await import("./break.ts");
    askForBreak(this.studio?.paused ?? false, this.lastMessage, async (message) => {
      await setBreak(this.ref, message);
      this.lastMessage = message;
      void this.refresh();
    });
  }

  private async run(action: () => Promise<void>): Promise<void> {
    try {
      await action();
    } catch (error) {
      showFailure(find("#event-failure"), error);
      return;
    }
    showFailure(find("#event-failure"), undefined);
    find("#name").focus(); // the button is about to be hidden
    await this.refresh();
  }
}
