// A stream's timeline (/studio/ID/timeline): everything that it recorded, by the clock.
import { showArchive } from "../aircheck/archive.ts";
import { path } from "../api/call.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { say, t } from "../i18n.ts";
import type { Draft } from "../timeline/draft.ts";
import { startEditor } from "../timeline/editor.ts";
import { timelineUrl } from "../timeline/url.ts";
import "../words/timeline.ts";
import { nameTab, part, startMyPage } from "./common.ts";

async function load(): Promise<Draft> {
  for (;;) {
    try {
      return await startEditor(part(2));
    } catch (error) {
      find("#timeline-loading").hidden = true;
      await new Promise<void>((again) => showFailure(find("#failure"), error, again));
      showFailure(find("#failure"), undefined);
    }
  }
}

await startMyPage();
const { timeline } = await load();
find("#timeline-loading").hidden = true;
// The URL may name a replay, which an edit can join into another.
history.replaceState(null, "", timelineUrl(timeline.stream) + location.search);
say(find("#name"), "timeline.heading", { name: timeline.name });
nameTab(t("timeline.heading", { name: timeline.name }));
find<HTMLAnchorElement>("#studio").href = path`/studio/${timeline.stream}`;
await showArchive(timeline.stream);
