// The player and the panels of a video's edit page, which load after its fields.
import { cardOf, getVideo, type VideoDetails } from "../api/videos.ts";
import { find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { number, say } from "../i18n.ts";
import { panelState } from "../parts/panel.ts";
import { publishingPanel } from "../publishing/video.ts";
import { addSharePanel, type SharePanel } from "../sharing/panel.ts";
import { offerToContinue } from "../studio/ended.ts";
import { showAudience } from "./audience.ts";
import { startCaptions } from "./captions.ts";
import { Preview } from "./preview.ts";
import { thumbnailPanel } from "./thumbnail.ts";

async function showAudiencePanel(uuid: string): Promise<void> {
  const peak = await showAudience(find("#audience"), uuid);
  say(panelState("#audience-panel"), "audience.state", { n: number(peak) });
  find("#audience-panel").hidden = peak === 0;
}

export class EditorPanels {
  readonly sharing: SharePanel;
  private readonly preview: Preview;
  private readonly thumbnail: ReturnType<typeof thumbnailPanel>;

  /** @param onDescription receives the saved description, which a trim may have changed */
  constructor(
    private readonly video: VideoDetails,
    isOwner: boolean,
    private readonly onDescription: (description: string) => void,
  ) {
    const { uuid } = video;
    this.preview = new Preview(uuid, () => this.reload());
    this.thumbnail = thumbnailPanel(uuid, "video.poster", "video.poster.hint", () => this.reload());
    find("#trim-editor").after(this.thumbnail.element);
    this.showThumbnail(video);
    this.sharing = addSharePanel(find("#distribution"), uuid);
    showAudiencePanel(uuid).catch(reportOutage);
    offerToContinue(find(".head-row .actions"), uuid).catch(reportOutage);
    if (video.isLive) return;
    startCaptions(uuid, video.language?.id ?? "");
    if (isOwner) find("#distribution").append(publishingPanel(uuid));
  }

  /** Call it once the video has been processed, which may also give it a thumbnail. */
  showPlayer(): void {
    if (this.video.isLive) return;
    this.preview.load();
    this.reload().catch(reportOutage);
  }

  private async reload(): Promise<void> {
    const video = await getVideo(this.video.uuid);
    this.showThumbnail(video);
    this.onDescription(video.description ?? "");
  }

  private showThumbnail(video: VideoDetails): void {
    this.thumbnail.show(cardOf(video).poster);
    this.preview.showThumbnail(cardOf(video));
  }
}
