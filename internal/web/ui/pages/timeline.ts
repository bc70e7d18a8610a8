// A stream's timeline (/studio/ID/timeline): everything that it recorded, by the clock.
import { path } from "../api/call.ts";
import { getVideo } from "../api/videos.ts";
import { find } from "../dom.ts";
import { say } from "../i18n.ts";
import "../words/timeline.ts";
import { part, startMyPage } from "./common.ts";

await startMyPage();
const stream = await getVideo(part(2));
say(find("#name"), "timeline.heading", { name: stream.name });
find<HTMLAnchorElement>("#studio").href = path`/studio/${stream.uuid}`;
